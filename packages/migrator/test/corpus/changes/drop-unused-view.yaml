title: A view is dropped that nobody uses
verdict: safe
area: view
phase: contract
migration: DROP VIEW newsletter_addresses;
why: No query names it.
