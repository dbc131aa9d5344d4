# Roost: `make run` and `make test` are the two commands; docs/development/MAP.md says what lies where.
# Adding a source, a test (foo_test.c) or a fuzz target (foo_fuzz.c) is adding a file: wildcards find it.
SHELL := /bin/bash
MAKEFLAGS += --no-builtin-rules
.SUFFIXES:
.DEFAULT_GOAL := all

JOBS := $(shell nproc 2>/dev/null || echo 2)
ifeq ($(MAKELEVEL),0)
MAKEFLAGS += -j$(JOBS)
endif

# ---- what is built how -----------------------------------------------------------------------
ifeq ($(origin CC),default)
CC := gcc
endif
SAN ?=
ARM64_CC := aarch64-linux-gnu-gcc
ifneq ($(filter-out gcc% clang% $(ARM64_CC),$(notdir $(CC))),)
$(error CC=$(CC) is not supported: use CC=gcc or CC=clang)
endif
comma := ,
quoted = '$(subst ','\'',$(1))'
ifeq ($(filter $(SAN),address address$(comma)undefined undefined thread),)
ifneq ($(SAN),)
$(error SAN=$(SAN) is not supported: use SAN=address$(comma)undefined or SAN=thread)
endif
endif
ifeq ($(CC),clang)
override CC := clang-19
endif

# The same source compiled in another folder or variant before is taken from there.
CCACHE := $(shell command -v ccache 2>/dev/null)
# The variable overrides the user's configuration, and a lower limit would evict the user's objects.
ifneq ($(shell ccache --show-config 2>/dev/null | grep '^(default) max_size'),)
export CCACHE_MAXSIZE := 10G
endif
# An image build shares these objects, although it has no locale and resets the compiler's timestamp.
export CCACHE_COMPILERCHECK ?= content
export CCACHE_SLOPPINESS ?= locale
# Depend mode saves a preprocessor pass. It checks only the listed headers, so -MD must list the system's too.
export CCACHE_DEPEND := 1

VARIANT := $(notdir $(CC))$(if $(SAN),-$(subst $(comma),-,$(SAN)))
OBJ ?= build/obj
O := $(OBJ)/$(VARIANT)
THIRD := build/third_party
DUCKDB := $(THIRD)/duckdb
ROARING := $(THIRD)/croaring
RDKAFKA := $(THIRD)/rdkafka

ifneq ($(filter aarch64%,$(notdir $(CC)) $(shell uname -m)),)
# Results must equal those on amd64, where char is signed and a multiplication and an addition are rounded separately.
TARGET_FLAGS := -fsigned-char -ffp-contract=off $(if $(ARM64_ROOT),--sysroot=$(ARM64_ROOT))
BRANCH_PROTECTION := -mbranch-protection=standard
else
BRANCH_PROTECTION := -fcf-protection=full
endif

# The images and the arm64 build use Debian 12's GCC, which knows C23 only by the name of its draft and lacks its keyword bool.
STD := $(shell $(CC) -std=gnu23 -E - </dev/null >/dev/null 2>&1 && echo -std=gnu23 || echo -std=gnu2x -include stdbool.h)
WARN := -Wall -Wextra -Wshadow -Wconversion -Wformat=2 -Wmissing-prototypes -Wstrict-prototypes -Werror
ifeq ($(SAN),)
# What is shipped is hardened; what a compiler does not know is left out, the rest is the same.
HARDEN := -O2 -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fstack-clash-protection \
	$(BRANCH_PROTECTION) -ftrivial-auto-var-init=zero -fzero-call-used-regs=used-gpr \
	-fno-delete-null-pointer-checks -fno-strict-overflow
ifneq ($(filter gcc $(ARM64_CC),$(notdir $(CC))),)
HARDEN := $(subst FORTIFY_SOURCE=2,FORTIFY_SOURCE=3,$(HARDEN))
endif
else
# Their reports need only line numbers; add CFLAGS=-g2 for a debugger.
HARDEN := -O1 -g1 -fsanitize=$(SAN) -fno-omit-frame-pointer -fno-sanitize-recover=all
endif
CFLAGS_ALL = $(STD) -g $(WARN) $(HARDEN) $(TARGET_FLAGS) -fPIE -ffile-prefix-map=$(call quoted,$(CURDIR))=. \
	-D_GNU_SOURCE -I. -include lib/base/banned.h -MD -MP $(CFLAGS)
# Two hundred test programs are linked, which lld does faster; what is shipped is linked by the system's linker.
LLD := $(if $(wildcard /usr/lib/llvm-19/bin/ld.lld),-B/usr/lib/llvm-19/bin -fuse-ld=lld)
LDFLAGS_ALL = -pie -Wl,-z,relro,-z,now,-z,noexecstack $(if $(SAN),-fsanitize=$(SAN) $(LLD)) \
	-Wl,--as-needed $(LDFLAGS)
LIBS := -ljansson -lyaml -lcurl -lmicrohttpd -lwebsockets -lgnutls -lmariadb -lssl -lcrypto -lz -lzstd -llz4 -lbz2 -lsnappy -lbrotlidec -lexpat -lzip -ljose -lnghttp2 -lpq -lldap -llber -lseccomp \
	-lpthread -lm
# The program finds the library beside itself or in build/; only tests know the absolute path, so that two builds of
# the programs in two folders are the same bytes.
DUCK_LIBS := -L$(DUCKDB)/lib -lduckdb -Wl,-rpath,'$$ORIGIN:$$ORIGIN/third_party/duckdb/lib'
# glibc's malloc is a fifth of what a small statement costs. The sanitizers have their own.
JEMALLOC := $(if $(SAN),,-l:libjemalloc_pic.a)
DUCK_TEST_LIBS := $(DUCK_LIBS) -Wl,-rpath,$(call quoted,$(abspath $(DUCKDB)))/lib

plain = $(filter-out %_test.c %_fuzz.c,$(wildcard $(1)))
LIB_SRC := $(call plain,lib/*/*.c)
OPERATOR_SRC := $(call plain,operator/*/*.c operator/plan/*/*.c)
SCALER_SRC := $(call plain,scaler/*/*.c)
DUCK_SRC := $(call plain,engine/executor/*/*.c)
ENGINE_SRC := $(filter-out $(DUCK_SRC),$(call plain,engine/*/*.c engine/*/*/*.c engine/*/*/*/*.c))
TEST_SRC := $(wildcard lib/*/*_test.c operator/*/*_test.c operator/plan/*/*_test.c scaler/*/*_test.c engine/*/*_test.c \
	engine/*/*/*_test.c engine/*/*/*/*_test.c)
FUZZ_SRC := $(wildcard lib/*/*_fuzz.c operator/*/*_fuzz.c scaler/*/*_fuzz.c engine/*/*_fuzz.c engine/*/*/*_fuzz.c engine/*/*/*/*_fuzz.c)
obj = $(patsubst %.c,$(O)/%.o,$(1))

ARCHIVES := $(O)/liboperator.a $(O)/libscaler.a $(O)/libengine.a $(O)/libroost.a
MAINS := $(wildcard operator/main.c scaler/main.c engine/fe_main.c engine/be_main.c engine/duck_main.c engine/local_main.c)
PROGRAMS := $(patsubst operator/main.c,roost-operator,$(patsubst scaler/main.c,roost-scaler,$(patsubst \
	engine/fe_main.c,roost-fe,$(patsubst engine/be_main.c,roost-be,$(patsubst \
	engine/duck_main.c,roost-duck,$(patsubst engine/local_main.c,roost,$(MAINS)))))))
GEN_SRC := $(wildcard e2e/bench/ssbgen.c)

.PHONY: all release deps third_party run down engine engine-down package check test test-long test-quick soak bench clean \
	format compile_commands.json
all: deps third_party
	@$(MAKE) --no-print-directory CC=$(CC) SAN=$(SAN) build-programs
release: all

.PHONY: build-programs
build-programs: $(addprefix build/,$(PROGRAMS)) $(if $(GEN_SRC),build/ssbgen)

# Cross-compiles the programs into build/arm64.
.PHONY: arm64
arm64: third_party
	@tools/deps arm64
	@tools/third_party aarch64 build/arm64/third_party/duckdb
	@root=$$(e2e/tools/debian-root arm64) && $(MAKE) --no-print-directory CC=$(ARM64_CC) SAN= ARM64_ROOT="$$root" \
		DUCKDB=build/arm64/third_party/duckdb $(addprefix $(OBJ)/$(ARM64_CC)/bin/,$(PROGRAMS))
	@install $(addprefix $(OBJ)/$(ARM64_CC)/bin/,$(PROGRAMS)) build/arm64

deps:
	@tools/deps build
third_party: deps
	@tools/third_party

# ---- rules -----------------------------------------------------------------------------------
third_party_headers = $(if $(filter engine/executor/% engine/duck_main.c,$<),-isystem $(DUCKDB)/include -isystem $(ROARING)) \
	$(if $(filter engine/worker/load/kafka%,$<),-isystem $(RDKAFKA))
compile = $(CCACHE) $(CC) $(CFLAGS_ALL) $(third_party_headers) -c -o $@ $<
# The system's headers would add a second to each start of make.
forget_system_headers = sed -i -E '/^\/.*:$$/d; s/ \/([^ \\]|\\.)+//g' $(@:.o=.d)
# A newer compiler's warning must not stop a user's build, so the file is compiled again without -Werror, and its object is marked.
# WERROR=1, which the tests set, has no second attempt and rebuilds only the marked objects.
ifeq ($(WERROR),1)
.PHONY: warned
$(basename $(shell find $(O) -name '*.o.warned' 2>/dev/null)): warned
endif
$(O)/%.o: %.c
	@mkdir -p $(@D)
	@echo "  CC    $<"
ifeq ($(WERROR),1)
	@$(compile)
	@rm -f $@.warned
else
	@if $(compile) 2>/dev/null; then rm -f $@.warned; else touch $@.warned && $(compile) -Wno-error; fi
endif
	@$(forget_system_headers)

# Libraries are built in one way for all variants, so that ccache shares their objects.
define compile_library
@mkdir -p $(@D)
@echo "  CC    $<"
@$(CCACHE) $(CC) $(STD) -O2 $(1) -D_FORTIFY_SOURCE=2 -fPIE -fstack-protector-strong -fstack-clash-protection $(BRANCH_PROTECTION) $(TARGET_FLAGS) -c -o $@ $<
endef
$(O)/croaring.o: $(ROARING)/roaring.c
	$(call compile_library,-DNDEBUG)
RDKAFKA_OBJ := $(patsubst $(RDKAFKA)/librdkafka/%.c,$(O)/rdkafka/%.o,$(wildcard $(RDKAFKA)/librdkafka/*.c $(RDKAFKA)/librdkafka/*/*.c))
$(O)/rdkafka/%.o: $(RDKAFKA)/librdkafka/%.c tools/rdkafka_config.h
	$(call compile_library,-w -I. -I$(RDKAFKA)/librdkafka)

# The loops over pages must be vectorized.
$(O)/engine/common/segment/%.o $(O)/engine/common/parquet/%.o $(O)/engine/executor/functions/overloads.o $(O)/engine/executor/scan/%.o $(O)/engine/executor/preagg/%.o $(O)/engine/executor/memtable/%.o: private CFLAGS_ALL += $(if $(SAN),,-O3)

# Templates are embedded with .incbin, which -MD does not see.
$(call obj,$(wildcard operator/render/*.c)): $(wildcard operator/render/templates/*)
$(O)/lib/data/tzdata.o: $(wildcard lib/data/*.zi)
$(O)/engine/server/http/ui.o: $(wildcard engine/server/http/web/*)
# Nor does ccache, in depend mode or where a macro forms the path.
$(O)/operator/render/templates.o $(O)/lib/data/tzdata.o $(O)/engine/server/http/ui.o: private CCACHE :=

$(O)/libroost.a: $(call obj,$(LIB_SRC))
$(O)/liboperator.a: $(call obj,$(OPERATOR_SRC))
$(O)/libscaler.a: $(call obj,$(SCALER_SRC))
$(O)/libengine.a: $(call obj,$(ENGINE_SRC)) $(RDKAFKA_OBJ)
$(O)/libduck.a: $(call obj,$(DUCK_SRC)) $(O)/croaring.o
$(ARCHIVES) $(O)/libduck.a:
	@mkdir -p $(@D)
	@rm -f $@.new
	@ar rcsD $@.new $^ && mv $@.new $@

link = @mkdir -p $(@D); echo "  LINK  $@"; $(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $(1) \
	-Wl,--start-group $(2) -Wl,--end-group $(3) $(LIBS)

$(O)/bin/roost-operator: $(O)/operator/main.o $(O)/liboperator.a $(O)/libroost.a
	$(call link,$<,$(O)/liboperator.a $(O)/libroost.a)
$(O)/bin/roost-scaler: $(O)/scaler/main.o $(O)/libscaler.a $(O)/libroost.a
	$(call link,$<,$(O)/libscaler.a $(O)/libroost.a)
$(O)/bin/roost-fe: $(O)/engine/fe_main.o $(O)/libengine.a $(O)/libroost.a
	$(call link,$<,$(O)/libengine.a $(O)/libroost.a,$(JEMALLOC))
$(O)/bin/roost-be: $(O)/engine/be_main.o $(O)/libengine.a $(O)/libroost.a
	$(call link,$<,$(O)/libengine.a $(O)/libroost.a,$(JEMALLOC))
$(O)/bin/roost: $(O)/engine/local_main.o $(O)/libengine.a $(O)/libroost.a
	$(call link,$<,$(O)/libengine.a $(O)/libroost.a,-ledit)
$(O)/bin/roost-duck: $(O)/engine/duck_main.o $(O)/libduck.a $(O)/libengine.a $(O)/libroost.a
	$(call link,$<,$(O)/libduck.a $(O)/libengine.a $(O)/libroost.a,$(DUCK_LIBS) $(JEMALLOC))
$(O)/bin/ssbgen: $(O)/e2e/bench/ssbgen.o $(O)/libroost.a
	$(call link,$<,$(O)/libroost.a)
$(O)/bin/planbench: $(O)/e2e/bench/planbench.o $(O)/libengine.a $(O)/libroost.a
	$(call link,$<,$(O)/libengine.a $(O)/libroost.a)
WRAP_LOCKS := -Wl,--wrap=pthread_mutex_lock
$(O)/bin/lockbench: $(O)/e2e/bench/lockbench.o $(O)/libduck.a $(O)/libengine.a $(O)/libroost.a
	$(call link,$<,$(O)/libduck.a $(O)/libengine.a $(O)/libroost.a,$(WRAP_LOCKS) $(DUCK_LIBS) $(JEMALLOC))

# The last built variant is what build/ holds; a copy by rename, so that a running program is not disturbed.
build/%: $(O)/bin/%
	@if ! cmp -s $< $@; then cp $< $@.new && mv $@.new $@; fi

# ---- tests -----------------------------------------------------------------------------------
TESTS := $(patsubst %.c,$(O)/tests/%,$(TEST_SRC))
FUZZERS := $(patsubst %.c,$(O)/fuzz/%,$(FUZZ_SRC))
# Tests that start executors start the program as it is shipped, whatever the test itself is built with.
$(filter $(O)/tests/engine/common/exec/% $(O)/tests/engine/worker/% $(O)/tests/engine/sql/%,$(TESTS)) $(O)/fuzz/engine/sql/query/stages_fuzz: | plain-duck
.PHONY: plain-duck
plain-duck:
	@$(MAKE) --no-print-directory CC=gcc SAN= build/roost-duck
# Their doubles take the place of single functions of files that are linked for others.
$(O)/tests/engine/sql/dispatch/session_test $(O)/tests/engine/sql/dispatch/show_test: private LDFLAGS_ALL += -Wl,--allow-multiple-definition
$(O)/tests/engine/scheduler/admit/share_test $(O)/tests/engine/scheduler/admit/fair_test: private LDFLAGS_ALL += -Wl,--wrap=clock_mono_us
$(O)/tests/engine/scheduler/admit/handover_test $(O)/tests/operator/observe/observe_test: private LDFLAGS_ALL += -Wl,--wrap=clock_mono_ms
$(O)/tests/operator/observe/conf_test: private LDFLAGS_ALL += -Wl,--wrap=kube_get
$(O)/tests/engine/catalog/meta/quorum_test: private LDFLAGS_ALL += -Wl,--wrap=meta_peers_send,--wrap=meta_clocks_compare
# Archives in two passes: a duck test needs libduckdb, every other must do without.
$(O)/tests/engine/executor/%: $(O)/engine/executor/%.o $(O)/libduck.a $(ARCHIVES)
	$(call link,$<,$(O)/libduck.a $(ARCHIVES),$(DUCK_TEST_LIBS) -lcmocka)
# lib, operator and scaler know nothing of the rest: their tests need not wait for it.
$(O)/tests/lib/%: $(O)/lib/%.o $(O)/libroost.a
	$(call link,$<,$(O)/libroost.a,-lcmocka)
$(O)/tests/scaler/%: $(O)/scaler/%.o $(O)/libscaler.a $(O)/libroost.a
	$(call link,$<,$(O)/libscaler.a $(O)/libroost.a,-lcmocka)
$(O)/tests/operator/%: $(O)/operator/%.o $(O)/liboperator.a $(O)/libroost.a
	$(call link,$<,$(O)/liboperator.a $(O)/libroost.a,-lcmocka)
$(O)/tests/%: $(O)/%.o $(ARCHIVES)
	$(call link,$<,$(ARCHIVES),-lcmocka)
$(O)/fuzz/engine/executor/%: $(O)/engine/executor/%.o $(O)/e2e/tools/fuzz_replay.o $(O)/libduck.a $(ARCHIVES)
	$(call link,$< $(O)/e2e/tools/fuzz_replay.o,$(O)/libduck.a $(ARCHIVES),$(DUCK_TEST_LIBS))
$(O)/fuzz/%: $(O)/%.o $(O)/e2e/tools/fuzz_replay.o $(ARCHIVES)
	$(call link,$< $(O)/e2e/tools/fuzz_replay.o,$(ARCHIVES))

.PHONY: build-tests build-fuzzers build-archives build-fuzz-objects
build-archives: $(ARCHIVES) $(O)/libduck.a
build-fuzz-objects: $(call obj,$(FUZZ_SRC))
build-tests: $(TESTS)
build-fuzzers: $(FUZZERS)
.SECONDARY:

# Only tests that start threads are worth a run under the thread sanitizer. e2e/tools/check runs this list.
TSAN_SRC := $(shell grep -l -e pthread_create -e background/pool.h -e thread_pool.h -e node/queue.h $(TEST_SRC) /dev/null 2>/dev/null)
.PHONY: build-tsan-tests list-tsan-tests
list-tsan-tests: ; @echo $(TSAN_SRC)
build-tsan-tests: $(patsubst %.c,$(O)/tests/%,$(TSAN_SRC))

check test test-long test-quick soak: export WERROR := 1

check: deps third_party
	@tools/deps check && e2e/tools/check

# Tests one module: make t/lib/base  (ASan+UBSan)
t/%:
	@$(MAKE) --no-print-directory SAN=address,undefined WERROR=1 module-$(subst /,+,$*)
module = $(subst +,/,$*)
module_tests = $(filter $(O)/tests/$(module)/%,$(TESTS))
# Two modules at once (make t/a t/b) build one after the other: they make the same objects and archives.
module-%:
	@[ -d $(module) ] || { echo "no such module: $(module)" >&2; exit 2; }
	@mkdir -p $(O)
	@$(if $(module_tests),flock $(O)/module.lock $(MAKE) --no-print-directory SAN=address$(comma)undefined $(module_tests) >/dev/null,echo \
		"$(module) has no units of its own; $(or $(wildcard $(module)/README.md),$(dir $(module))README.md) says what tests it")
	@for t in $(module_tests); do timeout 300 $$t || exit 1; done

# No "+" before what leaves programs running: they would hold the jobserver's pipe, and make would wait for them for ever.
run: ; @env -u MAKEFLAGS -u MAKELEVEL e2e/tools/run
down: ; @e2e/tools/down
engine: all ; @e2e/tools/engine
engine-down: ; @e2e/tools/engine-down
package: all ; @tools/package
# Root installs each list when it is needed. Other users get one message with all missing packages.
test: ; @tools/deps engine $$([ $$UID = 0 ] || echo build check $(if $(PART),,drivers)) && e2e/tools/test
test-long: ; @tools/deps check && e2e/tools/test-long $(GROUP)
test-quick: ; @tools/deps check && e2e/tools/test --quick
soak: ; @e2e/tools/soak
bench: ; @e2e/tools/bench
fuzz: all ; @e2e/tools/fuzz
format: ; @tools/deps check && e2e/tools/lint.py --format
compile_commands.json: ; @e2e/tools/compile-commands >$@
clean: ; rm -rf build/obj build/arm64 build/roost build/roost-* build/ssbgen

-include $(shell find $(O) -name '*.d' 2>/dev/null)
