"""Writes the types and bounds of rustdoc's JSON as Rust, with the paths that a program would use."""

from dataclasses import dataclass, field

from items import Item, Json, Key, Library

PRELUDE = {
    "AsRef", "Box", "Clone", "Copy", "Default", "Eq", "Fn", "FnMut", "FnOnce", "From", "Future", "Into", "IntoIterator",
    "Iterator", "Option", "Ord", "PartialEq", "PartialOrd", "Send", "Sized", "String", "Sync", "TryFrom", "Unpin", "Vec",
}
# The paths of other crates' items, if they are neither `std::MODULE::Name` nor `::CRATE::Name`.
FOREIGN = {
    "BorrowedFd": "std::os::fd::BorrowedFd",
    "BoxFuture": "BoxFuture",
    "LevelFilter": "::tracing_subscriber::filter::LevelFilter",
    "Runtime": "::tokio::runtime::Runtime",
    "TcpStream": "::tokio::net::TcpStream",
}
# Stands for a type that has no path below `klog::`. The compiler infers it inside a function, but not in a signature.
UNNAMED = "_ /* no path */"


@dataclass
class Syntax:
    library: Library
    # An item of the crate whose ids the JSON has.
    origin: Item
    self_type: str = "Self"
    # Replaces elided lifetimes.
    lifetime: str | None = None
    # Collects the items of klog that the text mentions.
    mentioned: set[Key] = field(default_factory=set)

    def name(self, key: Key) -> str:
        crate, module, *_ = key
        name = key[-2]
        if crate.startswith("klog"):
            self.mentioned.add(key)
        if key in self.library.paths:
            return self.library.paths[key][0]
        if crate.startswith("klog"):
            return UNNAMED
        if name in FOREIGN:
            return FOREIGN[name]
        if crate not in ("core", "alloc", "std"):
            return f"::{crate}::{name}"
        return name if name in PRELUDE or module == "result" else f"std::{module}::{name}"

    def path(self, path: Json, bindings: tuple[str, ...] = ()) -> str:
        name = self.name(self.origin.key_of(path["id"]))
        arguments = self.arguments(path["args"], bindings)
        return name if name == UNNAMED else name + arguments

    def arguments(self, arguments: Json, bindings: tuple[str, ...]) -> str:
        if arguments and "parenthesized" in arguments:
            call = arguments["parenthesized"]
            return self.call(call["inputs"], call["output"])
        parts: list[str] = []
        if arguments:
            for argument in arguments["angle_bracketed"]["args"]:
                if "lifetime" in argument:
                    parts.append(self.named(argument["lifetime"]) or "'_")
                elif "const" in argument:
                    parts.append(argument["const"]["expr"])
                else:
                    parts.append(self.type(argument["type"]))
            for constraint in arguments["angle_bracketed"]["constraints"]:
                parts.append(f"{constraint['name']} = {self.type(constraint['binding']['equality']['type'])}")
        return angled([*parts, *bindings])

    def call(self, inputs: list[Json], output: Json) -> str:
        """The parameters and result of a closure or function pointer, which elides lifetimes by itself."""
        inner = Syntax(self.library, self.origin, self.self_type, None, self.mentioned)
        return f"({', '.join(map(inner.type, inputs))}){inner.result(output)}"

    def result(self, output: Json) -> str:
        return f" -> {self.type(output)}" if output else ""

    def named(self, lifetime: str | None) -> str | None:
        return self.lifetime if lifetime in (None, "'_") else lifetime

    def type(self, type: Json) -> str:
        [(kind, it)] = type.items()
        match kind:
            case "resolved_path":
                return self.path(it)
            case "primitive":
                return "!" if it == "never" else str(it)
            case "generic":
                return self.self_type if it == "Self" else str(it)
            case "tuple":
                return f"({', '.join(map(self.type, it))}{',' * (len(it) == 1)})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref":
                lifetime = self.named(it["lifetime"])
                target = self.type(it["type"])
                target = f"({target})" if target.startswith(("dyn ", "impl ")) and " + " in target else target
                return f"&{lifetime + ' ' if lifetime else ''}{'mut ' * it['is_mutable']}{target}"
            case "impl_trait":
                return f"impl {self.bounds(it)}"
            case "dyn_trait":
                traits = [self.path(bound["trait"]) for bound in it["traits"]]
                lifetime = it["lifetime"] and (self.named(it["lifetime"]) or "'_")
                return "dyn " + " + ".join(filter(None, [*traits, lifetime]))
            case "function_pointer":
                return "fn" + self.call([type for _, type in it["sig"]["inputs"]], it["sig"]["output"])
            case "qualified_path":
                return f"<{self.type(it['self_type'])} as {self.path(it['trait'])}>::{it['name']}"
        raise NotImplementedError(type)

    def bounds(self, bounds: list[Json]) -> str:
        parts: list[str] = []
        for bound in bounds:
            if "outlives" in bound:
                parts.append(self.named(bound["outlives"]) or "'_")
            elif "use" in bound:
                parts.append(f"use<{', '.join(name for it in bound['use'] for name in it.values())}>")
            else:
                trait = bound["trait_bound"]
                binder = angled([it["name"] for it in trait["generic_params"]])
                parts.append((binder and f"for{binder} ") + "?" * (trait["modifier"] == "maybe") + self.path(trait["trait"]))
        return " + ".join(parts)

    def parameters(self, generics: Json) -> list[str]:
        parts: list[str] = []
        for parameter in declared(generics):
            [(kind, it)] = parameter["kind"].items()
            if kind == "const":
                parts.append(f"const {parameter['name']}: {self.type(it['type'])}")
            else:
                bounds = " + ".join(it["outlives"]) if kind == "lifetime" else self.bounds(it["bounds"])
                parts.append(parameter["name"] + (bounds and f": {bounds}"))
        return parts

    def predicates(self, generics: Json) -> list[str]:
        predicates = (it["bound_predicate"] for it in generics["where_predicates"])
        return [f"{self.type(it['type'])}: {self.bounds(it['bounds'])}" for it in predicates]


def declared(generics: Json) -> list[Json]:
    """The generic parameters, without those that stand for an `impl Trait`."""
    return [it for it in generics["params"] if not it["kind"].get("type", {}).get("is_synthetic")]


def angled(parts: list[str]) -> str:
    lifetimes_first = sorted(parts, key=lambda part: not part.startswith("'"))
    return f"<{', '.join(lifetimes_first)}>" if parts else ""


def where(predicates: list[str]) -> str:
    return f" where {', '.join(predicates)}" if predicates else ""
