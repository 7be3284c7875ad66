title: A table is added that refers to others and goes with them
verdict: safe
area: table
migration: |
  CREATE TABLE favourites (member_id BIGINT UNSIGNED NOT NULL, offer_id INT UNSIGNED NOT NULL, PRIMARY KEY (member_id, offer_id),
    CONSTRAINT favourites_member FOREIGN KEY (member_id) REFERENCES members (id) ON DELETE CASCADE,
    CONSTRAINT favourites_offer FOREIGN KEY (offer_id) REFERENCES offers (id) ON DELETE CASCADE);
why: Deleting goes on to the new rows.
