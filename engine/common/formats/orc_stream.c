/* ORC's run length encodings. All arithmetic wraps. */
#include "engine/common/formats/orc_priv.h"

static uint64_t with_sign(const struct orc_stream *s, uint64_t v)
{
	return s->is_signed ? (uint64_t)bytes_unzigzag(v) : v;
}

static uint64_t varint(struct orc_stream *s)
{
	return with_sign(s, bytes_varint(&s->in));
}

static void step_on(struct orc_stream *s, uint64_t step)
{
	for (unsigned i = 1; i < s->n; i++)
		s->run[i] = s->run[i - 1] + step;
}

/* Of bytes, and of numbers in version 1. */
static void simple_run(struct orc_stream *s, bool numbers)
{
	unsigned head = bytes_one(&s->in);
	bool repeats = head < 128;
	uint64_t step =
		repeats && numbers ? (uint64_t)bytes_signed(bytes_take(&s->in, 1), true) : 0;
	s->at = 0;
	s->n = repeats ? head + 3 : 256 - head;
	for (unsigned i = 0; i < (repeats ? 1 : s->n); i++)
		s->run[i] = numbers ? varint(s) : bytes_one(&s->in);
	if (repeats)
		step_on(s, step);
}

static unsigned width_of(unsigned code)
{
	return code < 24 ? code + 1 : code < 28 ? 26 + 2 * (code - 24) : 40 + 8 * (code - 28);
}

static void unpack(struct bytes *in, unsigned width, unsigned n, uint64_t *to)
{
	unsigned __int128 bits = 0;
	for (unsigned i = 0, have = 0; i < n; i++) {
		for (; have < width; have += 8)
			bits = bits << 8 | bytes_one(in);
		have -= width;
		to[i] = (uint64_t)(bits >> have) & UINT64_MAX >> (64 - width);
	}
}

static void patched_base(struct orc_stream *s, unsigned width)
{
	unsigned third = bytes_one(&s->in), fourth = bytes_one(&s->in);
	unsigned base_bits = 8 * ((third >> 5) + 1), patch_bits = width_of(third & 31),
		 n = fourth & 31, code = 0;
	uint64_t base, patches[31], sign = (uint64_t)1 << (base_bits - 1), at = 0;
	while (width_of(code) < patch_bits + (fourth >> 5) + 1)
		code++;
	if (code > 31 || width == 64) {
		(void)bytes_fail(&s->in);
		return;
	}
	unpack(&s->in, base_bits, 1, &base);
	unpack(&s->in, width, s->n, s->run);
	unpack(&s->in, width_of(code), n, patches);
	for (unsigned i = 0; i < n; i++) {
		at += patches[i] >> patch_bits;
		if (at < s->n)
			s->run[at] |= (patches[i] & UINT64_MAX >> (64 - patch_bits)) << width;
	}
	for (unsigned i = 0; i < s->n; i++)
		s->run[i] += base & sign ? -(base ^ sign) : base;
}

static void delta(struct orc_stream *s, unsigned code)
{
	s->run[0] = varint(s);
	int64_t step = bytes_zigzag(&s->in);
	step_on(s, (uint64_t)step);
	if (!code || s->n < 2)
		return;
	unpack(&s->in, width_of(code), s->n - 2, s->run + 2);
	for (unsigned i = 2; i < s->n; i++)
		s->run[i] = s->run[i - 1] + (step < 0 ? -s->run[i] : s->run[i]);
}

static void run_v2(struct orc_stream *s)
{
	enum { SHORT_REPEAT, DIRECT, PATCHED_BASE, DELTA };
	unsigned head = bytes_one(&s->in), kind = head >> 6, code = head >> 1 & 31;
	s->at = 0;
	s->n = kind == SHORT_REPEAT ? (head & 7) + 3 : ((head & 1) << 8 | bytes_one(&s->in)) + 1;
	if (kind == SHORT_REPEAT) {
		unpack(&s->in, 8 * ((head >> 3 & 7) + 1), 1, s->run);
		step_on(s, 0);
	} else if (kind == DIRECT) {
		unpack(&s->in, width_of(code), s->n, s->run);
	} else if (kind == PATCHED_BASE) {
		patched_base(s, width_of(code));
	} else {
		delta(s, code);
	}
	for (unsigned i = 0; kind <= DIRECT && i < s->n; i++)
		s->run[i] = with_sign(s, s->run[i]);
}

uint64_t orc_stream_number(struct orc_stream *s)
{
	if (s->at == s->n && s->v2)
		run_v2(s);
	else if (s->at == s->n)
		simple_run(s, true);
	return s->run[s->at++];
}

uint8_t orc_stream_byte(struct orc_stream *s)
{
	if (s->at == s->n)
		simple_run(s, false);
	return (uint8_t)s->run[s->at++];
}

bool orc_stream_bit(struct orc_stream *s)
{
	if (!s->bits) {
		s->byte = orc_stream_byte(s);
		s->bits = 8;
	}
	return s->byte >> --s->bits & 1;
}
