//! Operators lose disks, restore backups, change files and remove nodes.

mod commands;
mod identity;
mod matrix;
mod recipes;
mod replicas;
mod routine;
mod toolkit;
