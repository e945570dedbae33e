//! The shapes for stateright: `shapes NAME THREADS`. No state allocates memory.
use stateright::{Checker, Model, Property};
use std::hash::Hash;

/// A model whose actions are the states after them.
trait Shape: Clone + Hash + PartialEq + std::fmt::Debug + Send + Sync + 'static {
    fn next(&self, found: &mut Vec<Self>);
    fn holds(&self) -> bool;
}

struct From<S>(S);

impl<S: Shape> Model for From<S> {
    type State = S;
    type Action = S;
    fn init_states(&self) -> Vec<S> { vec![self.0.clone()] }
    fn actions(&self, state: &S, found: &mut Vec<S>) { state.next(found) }
    fn next_state(&self, _: &S, after: S) -> Option<S> { Some(after) }
    fn properties(&self) -> Vec<Property<Self>> { vec![Property::always("holds", |_, s: &S| s.holds())] }
}

fn changed<S: Clone>(state: &S, change: impl FnOnce(&mut S)) -> S {
    let mut after = state.clone();
    change(&mut after);
    after
}

#[derive(Clone, Hash, PartialEq, Debug, Default)]
struct Commit { managers: [u8; 9], decision: u8, heard: u16, voted: u16 }

impl Shape for Commit {
    fn next(&self, found: &mut Vec<Self>) {
        if self.decision == 0 {
            if self.heard == 511 { found.push(changed(self, |s| s.decision = 2)) }
            found.push(changed(self, |s| s.decision = 3));
        }
        for m in 0..9 {
            if self.decision == 0 && self.voted >> m & 1 == 1 { found.push(changed(self, |s| s.heard |= 1 << m)) }
            if self.managers[m] == 0 {
                found.push(changed(self, |s| { s.managers[m] = 1; s.voted |= 1 << m }));
                found.push(changed(self, |s| s.managers[m] = 3));
            }
            if self.decision != 0 { found.push(changed(self, |s| s.managers[m] = s.decision)) }
        }
    }
    fn holds(&self) -> bool { !(self.managers.contains(&2) && self.managers.contains(&3)) }
}

#[derive(Clone, Hash, PartialEq, Debug)]
struct Wide([u8; 1500]);

impl Shape for Wide {
    fn next(&self, found: &mut Vec<Self>) {
        for k in (0..1500).step_by(250).filter(|&k| self.0[k] != 8) { found.push(changed(self, |s| s.0[k] += 1)) }
    }
    fn holds(&self) -> bool { self.0[0] <= 8 }
}

/// A letter is one byte, and the bag is sorted, with 0 for no letter.
#[derive(Clone, Hash, PartialEq, Debug, Default)]
struct Mail { sent: [u8; 4], highest: [u8; 4], net: [u8; 4] }

impl Shape for Mail {
    fn next(&self, found: &mut Vec<Self>) {
        for sender in (0..4).filter(|&n| self.sent[n] != 2 && self.net[0] == 0) {
            for receiver in 0..4 {
                found.push(changed(self, |s| {
                    s.sent[sender] += 1;
                    s.net[0] = (sender as u8) << 4 | receiver << 2 | s.sent[sender];
                    s.net.sort_unstable();
                }));
            }
        }
        for i in (0..4).filter(|&i| self.net[i] != 0) {
            let lost = changed(self, |s| { s.net[i] = 0; s.net.sort_unstable() });
            let receiver = (self.net[i] >> 2 & 3) as usize;
            found.push(changed(&lost, |s| s.highest[receiver] = s.highest[receiver].max(self.net[i] & 3)));
            found.push(lost);
        }
    }
    fn holds(&self) -> bool { self.net.iter().all(|m| m & 3 <= self.sent[(m >> 4) as usize]) }
}

#[derive(Clone, Hash, PartialEq, Debug)]
struct Line(i32);

impl Shape for Line {
    fn next(&self, found: &mut Vec<Self>) { if self.0 != 5_000_000 { found.push(Line(self.0 + 1)) } }
    fn holds(&self) -> bool { self.0 >= 0 }
}

fn search<S: Shape>(initial: S, threads: usize) {
    let done = From(initial).checker().threads(threads).spawn_bfs().join();
    done.assert_properties();
    println!("{}", done.unique_state_count());
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let threads = arguments[2].parse().unwrap();
    match arguments[1].as_str() {
        "commit" => search(Commit::default(), threads),
        "wide" => search(Wide([0; 1500]), threads),
        "mail" => search(Mail::default(), threads),
        "line" => search(Line(0), threads),
        other => panic!("no shape {other}"),
    }
}
