/* A key: a column of the scan whose values have codes, and fall into classes. The values of a class have the same attributes, such as
 * the region of an entity or the quarter of a date. A value that a join or a condition drops has no class.
 *
 * Thread: built by one, apart from preagg_key_view(), preagg_key_encode() and preagg_key_mark(). */
#ifndef ROOST_ENGINE_PREAGG_KEY_H
#define ROOST_ENGINE_PREAGG_KEY_H

#include "engine/executor/preagg/dictionary.h"
#include "engine/executor/preagg/index.h"
#include "engine/executor/preagg/preagg.h"

enum { PREAGG_DROPPED = -1 };

struct preagg_operand { /* a result of a lookup that expressions read for each row */
	struct scan_type type;
	int64_t *values; /* by code, as in a register */
	int64_t *high;   /* The upper halves of the values of a 128-bit type, or NULL. */
	uint8_t *valid;
	__int128 bound; /* of the magnitude */
	bool nulls;
};

struct preagg_classes { /* read-only once they are a key's */
	char *name;     /* under which tasks share them, or NULL */
	uint32_t n, max_code;
	int32_t *map;        /* by code; NULL: the class is the code, less one without NULLs */
	double keeps;        /* the share of the codes that have a class */
	uint64_t *kept;      /* a scan_bitmap of those, if they are few; else NULL */
	VEC(uint32_t) codes; /* those that were classified, if there is a map */
	struct preagg_values *tuples; /* by class + 1: the attributes that the lookup returned */
	/* A value that joins several rows has one of the later classes, which stands for a list of the others. */
	struct preagg_values *lists;
	VEC(struct xchg_column) attributes;
	struct str *values; /* of the attributes, by class */
	VEC(struct preagg_operand) operands;
	struct preagg_index *index; /* The index that finds the codes of a compound key. */
};

struct preagg_link { /* A compound key reads a component from this attribute of another key. */
	size_t key, attribute;
	/* The amount that each class of that key adds to a cell of the index, indexed by the class plus one. */
	uint64_t *offsets;
};

struct preagg_key {
	const json_t *json;
	size_t column, step; /* the step of a key that is a condition or a bin, else SIZE_MAX */
	const struct scan_column *about;
	struct scan_column computed; /* `about` of a step, or of an array's elements */
	struct preagg_dictionary
		*dictionary; /* NULL: a number's code is its distance from min, plus one */
	int64_t min, unit;   /* of that distance */
	_Atomic uint32_t max_code;
	bool nulls, unnests;
	bool by_row;  /* its dictionary is private, and has only the values of the selected rows */
	bool covered; /* max_code covers all row groups */
	bool recurs;  /* an earlier task needed the same lookup */
	size_t most_repeats; /* rows of its lookup beyond one for each code; 0: any number */
	atomic_uchar *used;  /* by code, whether a row has it; NULL: not known */

	struct preagg_selected *selected; /* With by_row, the codes of the selected rows. */

	/* True for a compound key (compound.h). `min` is then the least value of its period. */
	bool is_compound;
	bool by_cuts; /* True if a timestamp's code is its class in a period. */
	VEC(struct preagg_link) links;
	/* A key that only this compound key reads has the classes of that component, and forms no slots. */
	const struct preagg_key *compound;
	size_t component;

	const struct preagg_classes *classes; /* NULL: not yet classified */
	struct scan_block *block;             /* of those, pinned */
	uint64_t stride;
};

int preagg_key_open(struct preagg_key *k, const struct preagg_job *job, const json_t *json,
                    struct err *err);
/* Gives a key with by_cuts its codes, once its compound key has classes. It uses whole days or hours if the bounds allow that. */
int preagg_key_open_instants(struct preagg_key *k, const struct preagg_job *job, struct err *err);
void preagg_key_close(struct preagg_key *k);

SEGMENT_INLINE bool preagg_key_has_lookup(const struct preagg_key *k)
{
	return k->compound || json_object_get(k->json, "sql");
}

SEGMENT_INLINE const struct preagg_component *preagg_key_component(const struct preagg_key *k)
{
	return preagg_index_component(k->compound->classes->index, k->component);
}

SEGMENT_INLINE bool preagg_key_is_computed(const struct preagg_key *k)
{
	return k->step != SIZE_MAX;
}

struct preagg_view { /* the codes of a row group's selected rows: offset + stored */
	const void *stored;
	unsigned width;
	uint32_t offset;
	struct scan_block *block; /* pinned, or NULL */
};
/* rows: the n selected ones; NULL if the view is to cover all. scratch: for a row group's codes; the caller fills it for a condition.
 * False after a failure, which is the cursor's. The first view of a page extends the dictionary. */
bool preagg_key_view(struct preagg_key *k, struct scan_cursor *c, const uint16_t *rows, size_t n,
                     uint32_t *scratch, struct preagg_view *ret);
/* A view without the page, if its zone map shows that all rows are alike for this key. Its code may not be each row's own. */
bool preagg_key_view_zone(const struct preagg_key *k, const struct scan_cursor *c,
                          struct preagg_view *ret);
/* Of a key whose classes have `kept`: clears the rows without a class in the cursor's mask. */
void preagg_key_filter(const struct preagg_key *k, struct preagg_view v, struct scan_cursor *c);

/* Before any view of a key with a dictionary and no lookup: it is to encode only the rows that pass. */
void preagg_key_by_row(struct preagg_key *k, const struct preagg_job *job);
/* Just before the row groups are encoded: spares that if earlier tasks have encoded them all. */
void preagg_key_cover(struct preagg_key *k, struct scan_source *s);
/* Of a key with a dictionary: makes its codes cover the row group. The page is read only the first time. */
void preagg_key_encode(struct preagg_key *k, struct scan_cursor *c);

/* Loops over a map stay scalar: gather instructions, and their emulation, are slower. */
#define PREAGG_SCALAR(value) __asm__("" : "+r"(value))

SEGMENT_INLINE uint32_t preagg_code(unsigned width, struct preagg_view v, size_t row)
{
	return v.offset + (uint32_t)segment_load(v.stored, width, row);
}

/* For the view of a key that unnests: keeps the n rows that have an element at that position, and puts its code into the view's
 * scratch. Returns their number. */
size_t preagg_key_element(struct preagg_view v, uint32_t position, uint16_t *rows, size_t n,
                          uint32_t *scratch);

/* The estimated share of the row groups in which the key's join has a match; 1 if that is not known. */
double preagg_key_matching_groups(const struct preagg_key *k, struct scan_source *s);
/* Sets `used` for the cursor's selected rows. */
void preagg_key_mark(struct preagg_key *k, struct scan_cursor *c);
size_t preagg_key_count(const struct preagg_key *k); /* of the codes that rows may have */
/* Returns the value of a code, which may point to *number. */
struct str preagg_key_value(const struct preagg_key *k, uint32_t code, __int128 *number);
void preagg_key_values(const struct preagg_key *k, const uint32_t *codes, size_t n,
                       struct preagg_output *o);

/* ---- classes.c ---- */
/* Takes the classes that the same lookup over the same files has left in the block cache, if they cover the key's codes. */
bool preagg_key_recall(struct preagg_key *k, const struct preagg_job *job);
/* Once all row groups have been viewed; a key without a dictionary need not wait. */
int preagg_key_classify(struct preagg_key *k, const struct preagg_job *job, struct err *err);
/* The attribute of each of these classes. */
void preagg_key_output(const struct preagg_key *k, size_t attribute, const uint32_t *classes,
                       size_t n, struct preagg_output *o);
/* The first function fails unless the component can read the attribute. The second maps a class of the key to the component's class. */
int preagg_key_check_component(const struct preagg_key *k, size_t attribute,
                               const struct preagg_component *component, struct err *err);
uint32_t preagg_key_match(const struct preagg_key *k, uint32_t own, size_t attribute,
                          const struct preagg_component *component);

/* ---- lookup.c ---- */
/* Returns the memory that all operands take for one code. */
size_t preagg_operand_bytes(const struct preagg_classes *c);
/* Runs the key's sql over c->codes, whose values have the type `own`, and fills c. */
int preagg_key_select(const struct preagg_key *k, struct preagg_classes *c,
                      const struct preagg_job *job, const struct xchg_column *own, struct err *err);

#endif
