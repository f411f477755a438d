//! Names that a program or a schema lists on request: fields, values, flags and the client's exports.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use cabloy_testkit::npm;
use regex::Regex;
use serde_json::Value;

use super::Names;
use crate::releases::{items, text};

pub(super) fn names(source: &Path, programs: &Path) -> Result<Names> {
    let read = |file: &str| fs::read_to_string(source.join(file)).context(file.to_owned());
    let mut names = Names::new();
    let crd: Value = serde_yaml::from_str(&read("crds/cabloyclusters.yaml")?)?;
    let version = &crd["spec"]["versions"][0];
    schema(
        "field",
        "",
        &version["schema"]["openAPIV3Schema"],
        &mut names,
    );
    let columns = items(&version["additionalPrinterColumns"]).map(|column| &column["name"]);
    names.extend(columns.map(|name| format!("column {}", text(name))));
    names.extend(
        items(&crd["spec"]["names"]["shortNames"]).map(|name| format!("short-name {}", text(name))),
    );
    let values = serde_json::from_str(&read("charts/cabloy-operator/values.schema.json")?)?;
    schema("chart-value", "", &values, &mut names);
    for program in ["cabloy-agent", "cabloy-operator", "cabloy"] {
        help(&programs.join(program), &[], &mut names)?;
    }
    names.extend(client(source)?);
    Ok(names)
}

/// Adds the fields and the allowed values of a JSON schema.
fn schema(kind: &str, path: &str, node: &Value, names: &mut Names) {
    let values = items(&node["enum"]).filter_map(Value::as_str);
    names.extend(values.map(|value| format!("{kind} {path} = {value}")));
    for (field, child) in node["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{field}");
        // Users do not write the status, so its fields may become required.
        let is_required = items(&node["required"]).any(|required| required == field)
            && !path.starts_with(".status");
        let mark = if is_required { " (required)" } else { "" };
        names.insert(format!("{kind} {path}{mark}"));
        schema(kind, &path, child, names);
    }
    for (child, part) in [("items", "[]"), ("additionalProperties", ".*")] {
        if node[child].is_object() {
            schema(kind, &format!("{path}{part}"), &node[child], names);
        }
    }
}

/// Adds the flags of a command with their variables and values, and those of its subcommands.
fn help(program: &Path, command: &[&str], names: &mut Names) -> Result<()> {
    let output = Command::new(program)
        .args(command)
        .arg("-h")
        .env_clear()
        .output();
    let usage = String::from_utf8(output.context(program.display().to_string())?.stdout)?;
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let name = [&[&*name], command].concat().join(" ");
    let variables = Regex::new(r"\bCABLOY_[A-Z_]+")?;
    let variables = variables.find_iter(&usage);
    names.extend(variables.map(|variable| format!("variable {}", variable.as_str())));
    let flags = Regex::new(r"(?m)^ +(?:(-\w), )?(--[a-z-]+)((?:.*(?:\n {8,}[^ -].*)*))")?;
    let details = Regex::new(r"\[env: (\w+)|\[possible values: ([^]]+)")?;
    for flag in flags
        .captures_iter(&usage)
        .filter(|flag| &flag[2] != "--help")
    {
        let kind = format!("flag {name} {}", &flag[2]);
        let details = details
            .captures_iter(&flag[3])
            .filter_map(|detail| detail.get(1).or(detail.get(2)))
            .chain(flag.get(1))
            .flat_map(|detail| detail.as_str().split(','));
        names.extend(details.map(|detail| format!("{kind} {}", detail.trim())));
        names.insert(kind);
    }
    // The commands may stand under several headings.
    let list = usage.split("\nOptions:\n").next().unwrap_or_default();
    for line in Regex::new(r"(?m)^  ([a-z][a-z-]*)")?.captures_iter(list) {
        if &line[1] != "help" {
            names.insert(format!("command {name} {}", &line[1]));
            help(program, &[command, &[&line[1]]].concat(), names)?;
        }
    }
    Ok(())
}

fn client(source: &Path) -> Result<Names> {
    let mut node = Command::new("node");
    node.args(["--eval", include_str!("client.cjs")])
        .arg(source.join("client"));
    // These packages include the TypeScript compiler.
    let output = node
        .env("NODE_PATH", npm::modules("apps/vona"))
        .output()
        .context("node")?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    let lines = String::from_utf8(output.stdout)?;
    Ok(lines.lines().map(|name| format!("client {name}")).collect())
}
