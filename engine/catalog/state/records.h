/* The kinds of definitions (external.h) in which higher modules keep their records. No query is bound with them. */
#pragma once

#define META_WEB_SESSION "web session" /* is: {user, stamp, expires, groups?} */
/* is: {user, made (of the account), query:{name, database, sql}} */
#define META_SAVED_QUERY "saved query"
/* Older releases store a definition of any kind, so this needs no format. is: {newest, entries:[ENTRY…]} */
#define META_PURGE "purge"
