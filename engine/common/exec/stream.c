#include "engine/common/exec/stream.h"

#include <ctype.h>
#include <string.h>

#include "lib/base/mem.h"

uint64_t exec_column_hash(const char *name)
{
	uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */
	for (; *name; name++)
		hash = (hash ^ (uint64_t)tolower((unsigned char)*name)) * 0x100000001b3;
	return hash;
}

static int base_length(const char *path)
{
	const char *dot = strrchr(path, '.');
	return dot ? (int)(dot - path) : (int)strlen(path);
}

char *exec_object_file(const char *path, const char *suffix)
{
	const size_t base = (size_t)base_length(path), rest = strlen(suffix) + 1;
	char *file = xmalloc(base + rest);
	memcpy(mempcpy(file, path, base), suffix, rest);
	return file;
}

char *exec_piece_file(const char *path, struct exec_piece piece)
{
	return xasprintf("%.*s.%016" PRIx64 "%016" PRIx64 EXEC_PIECE_SUFFIX, base_length(path),
	                 path, piece.column, piece.id);
}
