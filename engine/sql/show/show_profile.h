/* Profiles as text. */
#pragma once

struct sql_session;
/* What the session may see of a profile, malloc'd; NULL: nothing. */
char *sql_visible_profile(struct sql_session *s, const char *query_id);
