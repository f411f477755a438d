//! Runs the simulator and the model checker. The ignored tests need the profile `optimized`: `make e2e-simulator`.

mod controls;
mod engine;
mod exhaustive;
mod full_nodes;
mod hidden_run_ids;
mod seeds;
