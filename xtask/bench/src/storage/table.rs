//! Collects the results of all rounds.

use crate::report;
use crate::statistics::{Spread, ratio};

/// A row for each measure, and a column for each server.
#[derive(Debug)]
pub(super) struct Table {
    servers: Vec<String>,
    /// The name of the current load, with which the names of its rows begin.
    load: String,
    rows: Vec<Row>,
}

#[derive(Debug)]
struct Row {
    name: String,
    digits: usize,
    /// The values of all rounds, for each server.
    values: Vec<Vec<f64>>,
}

impl Table {
    pub(super) const fn new(servers: Vec<String>) -> Self {
        Self { servers, load: String::new(), rows: Vec::new() }
    }

    /// Begins the rows of another load.
    pub(super) fn begin(&mut self, load: impl Into<String>) {
        self.load = load.into();
    }

    /// Adds the value of one round, and prints it as progress. `digits` is the number of its decimal digits.
    pub(super) fn add(&mut self, side: usize, measure: &str, digits: usize, value: f64) {
        let name = format!("{}: {measure}", self.load);
        eprintln!("{}: {name}: {value:.digits$}", self.servers[side]);
        let row = self.rows.iter().position(|row| row.name == name).unwrap_or_else(|| {
            self.rows.push(Row { name, digits, values: vec![Vec::new(); self.servers.len()] });
            self.rows.len() - 1
        });
        self.rows[row].values[side].push(value);
    }

    /// Returns medians and ranges. For two servers, the last column is the first median divided by the second.
    pub(super) fn markdown(&self) -> String {
        let mut headings = vec![String::from("median (range)")];
        headings.extend(self.servers.iter().cloned());
        headings.extend((self.servers.len() == 2).then(|| "ratio".to_owned()));
        let rows: Vec<_> = std::iter::once(headings).chain(self.rows.iter().map(Row::cells)).collect();
        report::markdown_table(&rows)
    }
}

impl Row {
    fn cells(&self) -> Vec<String> {
        let spreads: Vec<_> = self.values.iter().cloned().map(Spread::of).collect();
        let mut cells = vec![Some(self.name.clone())];
        cells.extend(spreads.iter().map(|spread| spread.map(|spread| spread.show(self.digits))));
        if let [ours, theirs] = spreads[..] {
            cells.push(ratio(ours, theirs).map(|ratio| format!("{ratio:.2} ×")));
        }
        cells.into_iter().map(|cell| cell.unwrap_or_else(|| "-".to_owned())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_have_medians_and_their_ratio() {
        let mut table = Table::new(vec!["A".to_owned(), "B".to_owned()]);
        table.begin("load");
        for (side, value) in [(0, 1.0), (1, 8.0), (0, 9.0), (1, 8.0), (0, 2.0)] {
            table.add(side, "time, s", 1, value);
        }
        table.add(1, "size, MB", 0, 3.0);
        let expected = "| median (range) | A | B | ratio |\n| --- | --: | --: | --: |\n\
                        | load: time, s | 2.0 (1.0 – 9.0) | 8.0 | 0.25 × |\n| load: size, MB | - | 3 | - |\n";
        assert_eq!(table.markdown(), expected);
    }
}
