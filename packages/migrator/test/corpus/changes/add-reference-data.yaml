title: A category is added
verdict: safe
area: data
migration: INSERT INTO categories (code, title, position) VALUES ('sport', 'Sport', 5), ('language', 'Languages', 6);
tolerated: { categories: Its rows are more; the old ones are as they were. }
why: Rows are added to a list that is made to be added to.
