title: A view shows fewer rows
verdict: breaking
area: view
migration: |
  CREATE OR REPLACE VIEW open_offers AS
    SELECT o.id, o.title, o.price_cents, m.name AS offered_by, c.code AS category
    FROM offers o JOIN members m ON m.id = o.member_id LEFT JOIN categories c ON c.id = o.category_id
    WHERE (o.expires_on IS NULL OR o.expires_on >= '2026-01-01') AND m.status = 'active';
breaks: { offers of category: rows }
why: The view means something else now.
