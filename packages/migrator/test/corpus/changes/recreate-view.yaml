title: A view is dropped and made again
verdict: breaking
area: view
migration: |
  DROP VIEW open_offers;
  CREATE VIEW open_offers AS
    SELECT o.id, o.title, o.price_cents, m.name AS offered_by, c.code AS category, o.expires_on
    FROM offers o JOIN members m ON m.id = o.member_id LEFT JOIN categories c ON c.id = o.category_id
    WHERE o.expires_on IS NULL OR o.expires_on >= '2026-01-01';
between: 1
breaks: { offers of category: error }
why: Between the two statements there is no view. CREATE OR REPLACE leaves no gap.
