title: A table is dropped that nobody uses
verdict: safe
area: table
phase: contract
migration: |
  DROP PROCEDURE send_newsletter;
  DROP TABLE newsletter_issues;
why: Neither queries nor views, triggers and routines in use name it.
