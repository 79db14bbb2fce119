-- Creates the tables anew, in PostgreSQL or SQLite.
begin;

drop table if exists balances;
create table balances (account text primary key, total integer not null, last_number integer);

drop table if exists inbox;
create table inbox (order_id text primary key);

drop table if exists offsets;
create table offsets (partition_id integer primary key, last_offset bigint not null);

-- An order can have several charges, but only one invoice.
drop table if exists charges;
create table charges (order_id text not null, amount integer not null, created timestamp default current_timestamp);

drop table if exists invoices;
create table invoices (order_id text primary key, amount integer not null, created timestamp default current_timestamp);

-- A shop would insert each row in the same transaction as its order.
drop table if exists outbox;
create table outbox (id integer primary key, account text not null, payload text not null, sent boolean not null default false);
with recursive numbers (n) as (select 1 union all select n + 1 from numbers where n < 12)
insert into outbox (id, account, payload)
select n, 'account-' || (n % 4 + 1), '{"id": "order-' || n || '", "number": ' || n || ', "amount": ' || (10 * n) || '}' from numbers;

commit;
