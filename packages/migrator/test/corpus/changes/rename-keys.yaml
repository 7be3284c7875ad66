title: The names of settings change
verdict: breaking
area: data
migration: UPDATE settings SET name = CONCAT('community.', name) WHERE name NOT LIKE 'community.%';
breaks: { setting: rows, settings: rows, setting save: effect }
why: The old version asks for the old names.
