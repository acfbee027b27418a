// The registry client of KafkaJS, unmodified. Records are lines of `klog consume --format json`.
//
//   node_client.js encode URL   registers a schema of each format, with a reference, and prints a record for each
//   node_client.js decode URL   prints the value of each record on stdin as JSON
const { SchemaRegistry, SchemaType } = require('@kafkajs/confluent-schema-registry');

const [command, host] = process.argv.slice(2);
const registry = new SchemaRegistry({ host });
const record = (name, field, type) => JSON.stringify({ type: 'record', name, namespace: 'shop', fields: [{ name: field, type }] });
const object = ($id, properties) => JSON.stringify({ $id, type: 'object', properties });

// The format, the name of the reference, the referenced schema, and the schema.
const schemas = [
  [SchemaType.AVRO, 'shop.Line', record('Line', 'count', 'int'), record('Order', 'line', 'shop.Line')],
  [
    SchemaType.PROTOBUF,
    'line.proto',
    'syntax = "proto3"; package shop; message Line { int32 count = 1; }',
    'syntax = "proto3"; package shop; import "line.proto"; message Order { Line line = 1; }',
  ],
  [
    SchemaType.JSON,
    'https://example.com/line',
    object('https://example.com/line', { count: { type: 'integer' } }),
    object('https://example.com/order', { line: { $ref: 'https://example.com/line' } }),
  ],
];

async function encode() {
  for (const [type, name, referenced, schema] of schemas) {
    await registry.register({ type, schema: referenced }, { subject: `line-${type}` });
    const references = [{ name, subject: `line-${type}`, version: 1 }];
    const { id } = await registry.register({ type, schema, references }, { subject: `order-${type}` });
    const value = await registry.encode(id, { line: { count: 3 } });
    console.log(JSON.stringify({ value_base64: value.toString('base64') }));
  }
}

async function decode() {
  for (const line of require('fs').readFileSync(0, 'utf8').trim().split('\n')) {
    const { value, value_base64 } = JSON.parse(line);
    console.log(JSON.stringify(await registry.decode(value_base64 ? Buffer.from(value_base64, 'base64') : Buffer.from(value))));
  }
}

({ encode, decode })[command]().catch((error) => {
  console.error(error);
  process.exit(1);
});
