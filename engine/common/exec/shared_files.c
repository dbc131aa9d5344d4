#include "engine/common/exec/shared_files.h"

#include <errno.h>

#include "lib/base/mem.h"

static const char *const stream_lists[] = { "objects", "uncached" };

json_t *exec_shared_file(json_t *file)
{
	static _Atomic int64_t last;
	json_t *shared = json_pack("{s:I}", EXEC_SERIAL, (json_int_t)++last);
	(void)json_object_update(shared, file);
	(void)json_object_del(shared, "fields");
	return shared;
}

static void abridge_list(struct exec_sent_files *sent, json_t *owner, const char *key)
{
	const json_t *files = json_object_get(owner, key);
	json_t *list = files ? json_array() : NULL;
	DATA_EACH(file, files) {
		json_t *number = json_object_get(file, EXEC_SERIAL);
		const int64_t serial = json_integer_value(number);
		int64_t *slot = &sent->serials[serial % EXEC_SHARED_SLOTS];
		json_array_append(list, serial && *slot == serial ? number : file);
		*slot = serial ? serial : *slot;
	}
	(void)json_object_set_new(owner, key, list);
}

json_t *exec_files_abridge(struct exec_sent_files *sent, json_t *request)
{
	json_t *copy = json_copy(request), *inputs = json_array(),
	       *stream = json_copy(json_object_get(request, "stream"));
	DATA_EACH(input, json_object_get(request, "inputs")) {
		json_t *own = json_copy(input);
		abridge_list(sent, own, "files");
		json_array_append_new(inputs, own);
	}
	for (size_t i = 0; i < ARRAY_LEN(stream_lists); i++)
		abridge_list(sent, stream, stream_lists[i]);
	(void)json_object_set_new(copy, "inputs", inputs);
	(void)json_object_set_new(copy, "stream", stream);
	return copy;
}

static bool restore_list(struct exec_received_files *received, json_t *files, bool paths)
{
	DATA_EACH(file, files) {
		const bool whole = json_is_object(file);
		const int64_t serial =
			json_integer_value(whole ? json_object_get(file, EXEC_SERIAL) : file);
		if (serial <= 0)
			continue;
		struct exec_received_file *slot = &received->slots[serial % EXEC_SHARED_SLOTS];
		if (whole) {
			json_decref(slot->file);
			*slot = (struct exec_received_file){ serial, json_incref(file),
				                             json_object_get(file, "path") };
		}
		if (slot->serial != serial ||
		    json_array_set(files, file_at, paths ? slot->path : slot->file) < 0)
			return false;
	}
	return true;
}

int exec_files_restore(struct exec_received_files *received, const json_t *request, struct err *err)
{
	const json_t *stream = json_object_get(request, "stream");
	bool known = true;
	DATA_EACH(input, json_object_get(request, "inputs"))
		known &= restore_list(received, json_object_get(input, "files"), false);
	for (size_t i = 0; i < ARRAY_LEN(stream_lists); i++)
		known &= restore_list(received, json_object_get(stream, stream_lists[i]), true);
	return known ? 0 : err_set(err, -EBADMSG, "a request refers to a file that was not sent");
}

void exec_received_files_free(struct exec_received_files *received)
{
	for (size_t i = 0; received && i < EXEC_SHARED_SLOTS; i++)
		json_decref(received->slots[i].file);
	free(received);
}
