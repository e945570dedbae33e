//! Logs the steps on standard input with tracing. A list or an optional name is logged by its `Debug` form.

use serde_json::{Deserializer, Value};
use tracing::field::debug;

fn main() {
    tracing_subscriber::fmt().json().init();
    for step in Deserializer::from_reader(std::io::stdin()).into_iter::<Value>() {
        let step = step.unwrap();
        let (context, given) = (&step["context"], &step["parameters"]);
        let names = |key| given[key].as_array().map(|all| debug(Vec::from_iter(all.iter().flat_map(Value::as_str))));
        let numbers = |key| given[key].as_array().map(|all| debug(Vec::from_iter(all.iter().flat_map(Value::as_i64))));
        let span = tracing::info_span!(
            "broker",
            topic = context["topic"].as_str(),
            partition = context["partition"].as_i64(),
        );
        let _entered = span.enter();
        tracing::info!(
            replica = given["replica"].as_str(),
            record = given["record"].as_str(),
            digest = given["digest"].as_str(),
            member = given.get("member").map(|member| debug(member.as_str())),
            epoch = given["epoch"].as_i64(),
            generation = given["generation"].as_i64(),
            partition = given["partition"].as_i64(),
            offset = given["offset"].as_i64(),
            end_offset = given["end_offset"].as_i64(),
            high_watermark = given["high_watermark"].as_i64(),
            isr = names("isr"),
            voters = names("voters"),
            old_voters = names("old_voters"),
            partitions = numbers("partitions"),
            "{}",
            step["action"].as_str().unwrap(),
        );
    }
}
