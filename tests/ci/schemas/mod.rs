//! Schemas beside other implementations: registry clients in Python and Node, and Avro for Java.

mod avro_verdicts;
mod clients;
mod growth;
