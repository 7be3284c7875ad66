title: A text is rewritten in another form
verdict: breaking
area: data
migration: UPDATE members SET phone = REPLACE(phone, ' ', ''), updated_at = updated_at;
breaks: { members of a status: rows, member whole: rows, member with account: rows }
why: The old version shows and compares the form that it has written.
