//! Rewrites the text of a file of the editions 2023 and 2024 as proto2, because protox knows no
//! editions.

/// The words, strings and signs of a text, each with the space and comments before it.
pub(crate) fn tokens(mut rest: &str) -> impl Iterator<Item = (&str, &str)> {
    std::iter::from_fn(move || {
        let mut start = rest.trim_start();
        while let Some((open, close)) =
            [("//", "\n"), ("/*", "*/")].into_iter().find(|it| start.starts_with(it.0))
        {
            start = start[open.len()..].split_once(close)?.1.trim_start();
        }
        let is_word = |it: char| it.is_ascii_alphanumeric() || it == '_' || it == '.';
        let mut is_escaped = false;
        let end = match start.chars().next()? {
            quote @ ('"' | '\'') => start[1..]
                .find(|it| {
                    let is_end = it == quote && !is_escaped;
                    is_escaped = it == '\\' && !is_escaped;
                    is_end
                })
                .map(|at| at + 2),
            first if is_word(first) => start.find(|it| !is_word(it)),
            sign => Some(sign.len_utf8()),
        };
        let (space, token) =
            (&rest[..rest.len() - start.len()], &start[..end.unwrap_or(start.len())]);
        rest = &start[token.len()..];
        Some((space, token))
    })
}

/// The edition that a file declares.
pub(crate) fn of(text: &str) -> Option<&str> {
    let mut tokens = tokens(text).map(|(_, token)| token);
    (tokens.next()? == "edition").then_some(tokens.nth(1)?.trim_matches(['"', '\'']))
}

/// Keeps the lines. [`Edition::extract`](super::features::Edition::extract) completes the parsed result.
pub(crate) fn as_proto2(text: &str) -> String {
    const NO_LABEL: [&str; 11] = [
        "message",
        "enum",
        "oneof",
        "extend",
        "extensions",
        "option",
        "reserved",
        "repeated",
        "map",
        ";",
        "}",
    ];
    // The first word of the current statement, and of those around it.
    let (mut statement, mut scopes, mut out) = (None, Vec::new(), String::new());
    let (mut tokens, mut previous) = (tokens(text).peekable(), "");
    while let Some((space, token)) = tokens.next() {
        out.push_str(space);
        match (statement, token, tokens.peek().map(|next| next.1)) {
            (None, "export" | "local", Some("message" | "enum")) => continue,
            (None, "import", Some("option")) => {
                tokens.find(|next| next.1 == ";");
                continue;
            }
            (None, "edition", _) if scopes.is_empty() => {
                tokens.nth(1);
                out.push_str("syntax = \"proto2\"");
            }
            (None, ..)
                if matches!(scopes.last(), Some(&("message" | "extend")))
                    && !NO_LABEL.contains(&token) =>
            {
                out.extend(["optional ", token])
            }
            (Some("reserved"), ..)
                if token.starts_with(|it: char| it.is_alphabetic() || it == '_')
                    && matches!(previous, "reserved" | ",") =>
            {
                out.extend(["\"", token, "\""])
            }
            _ => out.push_str(token),
        }
        previous = token;
        let first = statement.unwrap_or(token);
        let is_block =
            |it: &str| ["message", "enum", "oneof", "extend", "service", "rpc"].contains(&it);
        statement = match token {
            ";" => None,
            "{" => {
                scopes.push(first);
                Some(first).filter(|it| !is_block(it))
            }
            "}" => scopes.pop().filter(|it| !is_block(it)),
            _ => Some(first),
        };
    }
    out
}

/// Whether [`as_proto2`] drops a part of the text.
pub(crate) fn is_lossy(text: &str) -> bool {
    let words = || tokens(text).map(|(_, token)| token);
    of(text).is_some()
        && words().zip(words().skip(1)).any(|pair| {
            matches!(pair, ("export" | "local", "message" | "enum") | ("import", "option"))
        })
}
