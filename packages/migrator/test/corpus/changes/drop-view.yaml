title: A view in use is dropped
verdict: breaking
area: view
migration: DROP VIEW open_offers;
breaks: { offers of category: error }
why: The view is gone.
