title: A function is dropped that a procedure calls too
verdict: breaking
area: routine
migration: DROP FUNCTION fee_of;
breaks: { fee: error, transfer book: error }
why: The procedure is found broken only when it is called.
