title: A setting is added
verdict: safe
area: data
migration: INSERT INTO settings (name, value) VALUES ('transfer.fee', '1');
tolerated: { settings: Its rows are more; the old ones are as they were. }
why: The old version does not ask for it.
