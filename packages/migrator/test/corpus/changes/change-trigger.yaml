title: A trigger writes something else
verdict: breaking
area: trigger
migration: |
  CREATE OR REPLACE TRIGGER members_email_lower BEFORE INSERT ON members FOR EACH ROW
    SET NEW.email = LOWER(NEW.email), NEW.language = 'en';
breaks: { member register: effect }
why: New members of the old version get another language.
