//! Lists the public names of a version of the product, each as a line that begins with its kind.
//!
//! Fields and values come from the schemas, and flags from `--help`. Names that programs show only in some states come
//! from the source code.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use regex::Regex;
use serde_json::Value;

/// Names, such as `flag cabloy-agent run --listen`.
pub type Names = BTreeSet<String>;

/// Types that are written as JSON: the kind of their fields, their crate, and their name.
const JSON: [(&str, &str, &str); 3] = [
    ("agent-status", "crds", "AgentStatus"),
    ("cli-status", "cli", "App"),
    ("cli-doctor", "cli", "Group"),
];

/// Returns the names in the source code of a version, and in the programs that were built from it.
///
/// # Errors
/// A file or a program is missing.
pub fn of(source: &Path, programs: &Path) -> Result<Names> {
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
    let columns = items(&version["additionalPrinterColumns"]).map(|it| &it["name"]);
    names.extend(columns.map(|it| format!("column {}", text(it))));
    names.extend(
        items(&crd["spec"]["names"]["shortNames"]).map(|it| format!("short-name {}", text(it))),
    );
    let values = serde_json::from_str(&read("charts/cabloy-operator/values.schema.json")?)?;
    schema("chart-value", "", &values, &mut names);
    names.extend(found(
        "make-target",
        r"(?m)^([a-z0-9-]+):",
        &read("Makefile")?,
    )?);
    client(&read("client/index.d.ts")?, &mut names)?;

    let mut code = BTreeMap::new();
    for (folder, program) in [
        ("agent", "cabloy-agent"),
        ("operator", "cabloy-operator"),
        ("cli", "cabloy"),
    ] {
        if source.join(folder).exists() {
            help(&programs.join(program), &[], &mut names)?;
            let own = product_code(&source.join(folder).join("src"))?;
            names.extend(found(
                &format!("route {program}"),
                r#"\.route\(\s*"([^"]+)""#,
                &own,
            )?);
            metrics(&own, &mut names)?;
            code.insert(folder, own);
        }
    }
    code.insert("crds", product_code(&source.join("crds/src"))?);
    if source.join("plan").exists() {
        code.insert("plan", product_code(&source.join("plan/src"))?);
    }
    for (kind, folder, name) in JSON {
        if let Some(own) = code.get(folder) {
            let types = serialized_types(&format!("{}{own}", code["crds"]))?;
            json_fields(&format!("{kind} "), name, &types, &mut names)?;
        }
    }
    let headers = r"(?s)(?:fn (?:add_call_)?headers\b.*?\n *\}\n\n|const ONLY_IF_KNOWN[^;]*)";
    for part in Regex::new(headers)?.find_iter(&code["agent"]) {
        names.extend(found(
            "header",
            r#"(?:\(\s*|= )"([a-z][a-z-]+)"(?:,|$)"#,
            part.as_str(),
        )?);
    }
    let all = code.into_values().collect::<String>() + &read("operator/preload/preload.cjs")?;
    names.extend(found("annotation", r#""(cabloy\.io/[a-z-]+)""#, &all)?);
    names.extend(found("variable", r"\b(CABLOY_[A-Z_]+)", &all)?);
    conditions(&read("docs/resource.md")?, &all, &mut names)?;
    Ok(names)
}

/// Returns the names of a release that this version lacks.
///
/// # Errors
/// See [`of`].
pub fn missing<'a>(release: &'a str, source: &Path, programs: &Path) -> Result<BTreeSet<&'a str>> {
    let present = of(source, programs)?;
    let code = product_code(&source.join("crds/src"))? + &product_code(&source.join("cli/src"))?;
    // A required field may have become optional, and the variants of an enum may have become texts.
    let has = |name: &str| match name.split_once(" = ") {
        _ if present.contains(name) => true,
        Some((field, value)) if JSON.iter().any(|(kind, ..)| field.starts_with(kind)) => {
            let is_enum = present
                .iter()
                .any(|it| it.starts_with(&format!("{field} = ")));
            !is_enum && code.contains(&format!("\"{value}\""))
        }
        _ => present.contains(name.trim_end_matches(" (required)")),
    };
    Ok(release.lines().filter(|name| !has(name)).collect())
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the first group of each match, as names of a kind.
fn found(kind: &str, pattern: &str, text: &str) -> Result<Vec<String>> {
    let name = |it: regex::Captures<'_>| format!("{kind} {}", &it[1]);
    Ok(Regex::new(pattern)?.captures_iter(text).map(name).collect())
}

/// Returns the Rust code in a folder, without tests and comments.
fn product_code(folder: &Path) -> Result<String> {
    let mut paths: Vec<_> = fs::read_dir(folder)?
        .flatten()
        .map(|it| it.path())
        .collect();
    paths.sort();
    let mut code = String::new();
    for path in paths {
        if path.is_dir() {
            code += &product_code(&path)?;
        } else if path.extension().is_some_and(|it| it == "rs") && !path.ends_with("tests.rs") {
            let file = fs::read_to_string(path)?;
            let lines = file
                .split_inclusive('\n')
                .take_while(|line| !line.starts_with("mod tests {"));
            code.extend(lines.filter(|line| !line.trim_start().starts_with("//")));
        }
    }
    Ok(code)
}

/// Adds the fields and the allowed values of a JSON schema.
fn schema(kind: &str, path: &str, node: &Value, names: &mut Names) {
    let values = items(&node["enum"]).filter_map(Value::as_str);
    names.extend(values.map(|value| format!("{kind} {path} = {value}")));
    for (field, child) in node["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{field}");
        // Users do not write the status, so its fields may become required.
        let is_required =
            items(&node["required"]).any(|it| it == field) && !path.starts_with(".status");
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
    let flags = Regex::new(r"(?m)^ +(?:(-\w), )?(--[a-z-]+)((?:.*(?:\n {8,}[^ -].*)*))")?;
    let details = Regex::new(r"\[env: (\w+)|\[possible values: ([^]]+)")?;
    for flag in flags.captures_iter(&usage).filter(|it| &it[2] != "--help") {
        let kind = format!("flag {name} {}", &flag[2]);
        let details = details
            .captures_iter(&flag[3])
            .filter_map(|it| it.get(1).or(it.get(2)));
        let details = details
            .chain(flag.get(1))
            .flat_map(|it| it.as_str().split(','));
        names.extend(details.map(|it| format!("{kind} {}", it.trim())));
        names.insert(kind);
    }
    let list = usage
        .split_once("Commands:\n")
        .and_then(|(_, rest)| rest.split("\n\n").next());
    for line in Regex::new(r"(?m)^  ([a-z-]+)")?.captures_iter(list.unwrap_or_default()) {
        if &line[1] != "help" {
            names.insert(format!("command {name} {}", &line[1]));
            help(program, &[command, &[&line[1]]].concat(), names)?;
        }
    }
    Ok(())
}

/// Adds the metrics that a program registers, and the labels of each.
fn metrics(code: &str, names: &mut Names) -> Result<()> {
    let Some(prefix) = found("metric", r#"with_prefix\("(cabloy_\w+)"\)"#, code)?.pop() else {
        return Ok(());
    };
    let types = serialized_types(&code.replace("EncodeLabelSet", "Serialize"))?;
    let registered = Regex::new(r#"\.register\w*\(\s*"(\w+)",[^;]*?(\w+)\.clone\(\)"#)?;
    for metric in registered.captures_iter(code) {
        let unit = if metric[0].contains("Unit::Seconds") {
            "_seconds"
        } else {
            ""
        };
        let name = format!("{prefix}_{}{unit}", &metric[1]);
        if let Some(labels) =
            Regex::new(&format!(r"\b{}: Family<(\w+)", &metric[2]))?.captures(code)
        {
            json_fields(&format!("{name} "), &labels[1], &types, names)?;
        }
        names.insert(name);
    }
    Ok(())
}

/// Returns the body of each type that derives `Serialize`, by its name.
fn serialized_types(code: &str) -> Result<BTreeMap<String, String>> {
    let types =
        Regex::new(r"(?s)derive\([^)]*\bSerialize\b[^{;]*?(?:struct|enum) (\w+) \{(.*?)\n\}")?;
    // The resource has types of the same names as the agent's status. The schema lists those.
    let own = types.captures_iter(code).filter(|it| {
        !it[0].contains("Schema,") && !it[0].contains("Schema)") || it[0].contains("enum ")
    });
    Ok(own.map(|it| (it[1].to_owned(), it[2].to_owned())).collect())
}

/// Adds the fields of a struct or the variants of an enum, and those of the types in its fields.
fn json_fields(
    path: &str,
    name: &str,
    types: &BTreeMap<String, String>,
    names: &mut Names,
) -> Result<()> {
    static MEMBER: &str = r"(?m)((?:^    #\[[^]]*\]\n)*)^    (?:pub(?:\(\w+\))? )?(\w+)(?:: (.*))?";
    let Some(body) = types.get(name) else {
        return Ok(());
    };
    let rename = Regex::new(r#"rename = "(\w+)""#)?;
    for member in Regex::new(MEMBER)?
        .captures_iter(body)
        .filter(|it| !it[1].contains("(skip)"))
    {
        let name = rename
            .captures(&member[1])
            .map_or_else(|| camel_case(&member[2]), |it| it[1].to_owned());
        let Some(written) = member.get(3) else {
            names.insert(format!("{path} = {name}"));
            continue;
        };
        let path = if member[1].contains("flatten") {
            path.to_owned()
        } else {
            format!("{path}.{name}")
        };
        for inner in written.as_str().split(|c: char| !c.is_alphanumeric()) {
            json_fields(&path, inner, types, names)?;
        }
        names.insert(path.trim_end().to_owned());
    }
    Ok(())
}

fn camel_case(name: &str) -> String {
    let mut words = name.split_terminator('_');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |all, word| {
        all + &word[..1].to_uppercase() + &word[1..]
    })
}

/// Adds what the client exports, and the members of its interfaces.
fn client(declarations: &str, names: &mut Names) -> Result<()> {
    let comments = Regex::new(r"(?s)/\*.*?\*/")?;
    let code = comments.replace_all(declarations, "");
    let name = Regex::new(r"^\w+ (\w+)")?;
    for export in code.split("\nexport ").skip(1) {
        let kind = format!(
            "client {}",
            &name.captures(export).context("an export without a name")?[1]
        );
        // Members and options, but no parameters: their names are not public.
        names.extend(found(&kind, r"(?m)(?:^  |[{;]\s+)(\w+)\??[:(]", export)?);
        names.insert(kind);
    }
    Ok(())
}

/// Adds the conditions, reasons and Events that the manual lists and the code contains.
fn conditions(manual: &str, code: &str, names: &mut Names) -> Result<()> {
    let (_, rest) = manual
        .split_once("\n## Conditions\n")
        .context("the manual lacks the conditions")?;
    let section = rest.split("\n## ").next().unwrap_or_default();
    let words: BTreeSet<_> = code.split(|c: char| !c.is_alphanumeric()).collect();
    let listed = found("condition", r"`((?:[A-Z][a-z]+)+)`", section)?.into_iter();
    names.extend(listed.filter(|it| words.contains(it.trim_start_matches("condition "))));
    Ok(())
}
