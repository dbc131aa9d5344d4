/* librdkafka's build settings, in place of its configure script. Kerberos, plugins and its own HTTP client are off. */
#ifndef ROOST_TOOLS_RDKAFKA_CONFIG_H
#define ROOST_TOOLS_RDKAFKA_CONFIG_H

#define BUILT_WITH "Roost"
#define ENABLE_DEVEL 0

#define WITH_SSL 1
#define WITH_SASL_SCRAM 1
#define WITH_SASL_OAUTHBEARER 1

#define WITH_ZLIB 1
#define WITH_ZSTD 1
#define WITH_SNAPPY 1
#define WITH_LZ4_EXT 1

#define WITH_C11THREADS 1
#define HAVE_GETENTROPY 1
#define HAVE_PTHREAD_SETNAME_GNU 1
#define HAVE_RAND_R 1
#define HAVE_REGEX 1
#define HAVE_STRCASESTR 1
#define HAVE_STRERROR_R 1
#define HAVE_STRNDUP 1

#define HAVE_ATOMICS_32 1
#define HAVE_ATOMICS_32_ATOMIC 1
#define HAVE_ATOMICS_64 1
#define HAVE_ATOMICS_64_ATOMIC 1
#define ATOMIC_OP32(first, second, at, n) __atomic_##first##_##second(at, n, __ATOMIC_SEQ_CST)
#define ATOMIC_OP64 ATOMIC_OP32

#ifdef __x86_64__
#define WITH_CRC32C_HW 1
#endif

#endif
