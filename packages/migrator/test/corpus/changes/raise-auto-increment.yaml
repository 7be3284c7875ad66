title: Numbering goes on from a higher number
verdict: safe
area: default
migration: ALTER TABLE transfers AUTO_INCREMENT = 1000000;
why: Numbers are not promised to be without gaps.
