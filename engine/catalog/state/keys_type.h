/* Table types. In all but a Duplicate Key table, rows with the same key are merged. */
#pragma once

enum meta_keys_type {
	META_KEYS_NONE, /* a view */
	META_KEYS_DUPLICATE,
	META_KEYS_PRIMARY,
	META_KEYS_UNIQUE,
	META_KEYS_AGGREGATE,
	META_KEYS_TYPES
};

/* The word before KEY in SQL, which is also the stored form. */
static inline const char *meta_keys_name(enum meta_keys_type type)
{
	static const char *const names[META_KEYS_TYPES] = { "", "DUPLICATE", "PRIMARY", "UNIQUE",
		                                            "AGGREGATE" };
	return names[type];
}
