//! Makes `cargo test -p …` reuse the build of the whole workspace.
//!
//! Cargo enables only those features of a dependency that the selected packages ask for. So each selection would compile
//! many crates again. This crate has no code. It asks for all features that any package needs, and the other packages
//! name it as a dev-dependency. Released programs are built without dev-dependencies, and so without these features.
