#include "engine/catalog/auth/jwt.h"

#include <errno.h>

#include <jose/b64.h>
#include <jose/cfg.h>
#include <jose/jws.h>

#include "engine/catalog/auth/jwks.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { SKEW_S = 60 }; /* by which the issuer's clock may be ahead */

static json_t *default_settings;
static char *conf_dir;

void auth_jwt_configure(json_t *defaults, const char *dir)
{
	json_decref(default_settings);
	free(conf_dir);
	default_settings = defaults;
	conf_dir = xstrdup(dir);
}

static bool is_among(const char *word, const char *list)
{
	for (struct str rest = str_of(list), one; str_split(&rest, ',', &one);)
		if (*word && str_eqs(str_trim(one), word))
			return true;
	return false;
}

static bool is_valid_setting(const char *name, const json_t *value)
{
	if (!is_among(name, "required_issuer,required_audience"))
		return json_is_string(value) &&
		       is_among(name, "jwks_url,principal_field,groups_field");
	DATA_EACH(one, value)
		if (!json_is_string(one))
			return false;
	return json_is_string(value) || json_is_array(value);
}

int auth_jwt_settings(struct str text, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *settings = NULL;
	if (data_json_parse(text, &settings, NULL) < 0 || !json_is_object(settings))
		return err_set(err, -EINVAL, "the properties must be a JSON object");
	for (void *at = json_object_iter(settings); at; at = json_object_iter_next(settings, at))
		if (!is_valid_setting(json_object_iter_key(at), json_object_iter_value(at)))
			return err_set(err, -EINVAL,
			               "the property '%.100s' is unknown or not a string",
			               json_object_iter_key(at));
	json_object_update_missing_new(settings, json_deep_copy(default_settings));
	if (!*data_text(settings, "jwks_url"))
		return err_set(err, -EINVAL, "jwks_url, or jwt_jwks_url in fe.conf, is required");
	*ret = TAKE_PTR(settings);
	return 0;
}

static bool is_set(const json_t *required)
{
	return json_array_size(required) || data_str(required).len;
}

bool auth_jwt_is_scoped(const json_t *settings)
{
	return is_set(json_object_get(settings, "required_issuer")) &&
	       is_set(json_object_get(settings, "required_audience"));
}

int auth_jwt_check_scoped(const json_t *settings, struct err *err)
{
	return auth_jwt_is_scoped(settings) ? 0
	                                    : err_set(err, -EINVAL,
	                                              "required_issuer and required_audience, or "
	                                              "their defaults in fe.conf, "
	                                              "are required, because the same keys can "
	                                              "sign other applications' tokens");
}

/* The compact form as the JSON form that libjose reads; NULL if it is malformed. */
static json_t *split(struct str token)
{
	struct str header, payload, signature, more;
	if (token.len > AUTH_JWT_MAX || !str_split(&token, '.', &header) ||
	    !str_split(&token, '.', &payload) || !str_split(&token, '.', &signature) ||
	    str_split(&token, '.', &more))
		return NULL;
	return json_pack("{s:s%, s:s%, s:s%}", "protected", header.p, header.len, "payload",
	                 payload.p, payload.len, "signature", signature.p, signature.len);
}

static json_t *decode(const json_t *jws, const char *part)
{
	_cleanup_json_ json_t *j =
		*data_text(jws, part) ? jose_b64_dec_load(json_object_get(jws, part)) : NULL;
	return json_is_object(j) ? TAKE_PTR(j) : NULL;
}

json_t *auth_jwt_peek(struct str token)
{
	_cleanup_json_ json_t *jws = split(token);
	return decode(jws, "payload");
}

/* libjose would print each key that does not fit. */
static void ignore(void *misc, const char *file, int line, uint64_t code, const char *format,
                   va_list ap)
{
	(void)misc, (void)file, (void)line, (void)code, (void)format, (void)ap;
}

static bool is_signed_by(const json_t *jws, const json_t *keys, const char *kid)
{
	jose_cfg_t *cfg = jose_cfg();
	bool good = false;
	if (!cfg)
		return false;
	jose_cfg_set_err_func(cfg, ignore, NULL);
	DATA_EACH(key, keys)
		if (!good && is_among(data_text(key, "kty"), "RSA,EC") &&
		    !json_object_get(key, "keys") &&
		    (!kid || !json_object_get(key, "kid") || data_is(key, "kid", kid)))
			good = jose_jws_ver(cfg, jws, NULL, key, false);
	jose_cfg_decref(cfg);
	return good;
}

static int check_signature(const json_t *settings, const json_t *jws, bool patient, struct err *err)
{
	_cleanup_json_ json_t *header = decode(jws, "protected"), *keys = NULL;
	const char *given = data_text(settings, "jwks_url"), *kid = data_get_str(header, "kid");
	if (!is_among(data_text(header, "alg"),
	              "RS256,RS384,RS512,PS256,PS384,PS512,ES256,ES384,ES512"))
		return err_set(err, -EACCES, "the token is not signed with RSA or ECDSA");
	if (json_object_get(header, "crit"))
		return err_set(err, -EACCES, "the token requires an unsupported extension");
	autofree char *location = auth_jwks_is_url(given) || *given == '/' || !conf_dir
	                                  ? xstrdup(given)
	                                  : xasprintf("%s/%s", conf_dir, given);
	if (auth_jwks_get(location, kid, patient, &keys, err) < 0)
		return err->code;
	return is_signed_by(jws, keys, kid)
	               ? 0
	               : err_set(err, -EACCES, "no key of the JWKS has signed the token");
}

static bool is_accepted(const json_t *required, const json_t *claim)
{
	return json_is_string(claim) && (data_has(required, data_str(claim).p) ||
	                                 is_among(data_str(claim).p, data_str(required).p));
}

static bool satisfies(const json_t *required, const json_t *claim)
{
	DATA_EACH(one, claim)
		if (is_accepted(required, one))
			return true;
	return !is_set(required) || is_accepted(required, claim);
}

/* A name may contain dots, or be a path such as realm_access.roles. */
static json_t *claim_of(const json_t *claims, const json_t *settings, const char *setting,
                        const char *absent)
{
	const char *name = *data_text(settings, setting) ? data_text(settings, setting) : absent;
	json_t *claim = json_object_get(claims, name);
	return claim ? claim : data_get(claims, name);
}

static int check_claims(const json_t *settings, const json_t *claims, struct err *err)
{
	const double now = (double)clock_real_ms() / 1000;
	if (!json_is_number(json_object_get(claims, "exp")))
		return err_set(err, -EACCES, "the token has no expiration time");
	if (data_get_num(claims, "exp", 0) <= now)
		return err_set(err, -EACCES, "the token has expired");
	if (data_get_num(claims, "nbf", 0) > now + (double)SKEW_S)
		return err_set(err, -EACCES, "the token is not valid yet");
	if (!satisfies(json_object_get(settings, "required_issuer"),
	               json_object_get(claims, "iss")))
		return err_set(err, -EACCES, "the token is from another issuer");
	if (!satisfies(json_object_get(settings, "required_audience"),
	               json_object_get(claims, "aud")))
		return err_set(err, -EACCES, "the token is for another audience");
	return 0;
}

int auth_jwt_verify(const json_t *settings, struct str token, bool patient, json_t **ret,
                    struct err *err)
{
	_cleanup_json_ json_t *jws = split(token), *claims = decode(jws, "payload");
	if (!claims)
		return err_set(err, -EACCES, "the credential is not a JWT of at most %d bytes",
		               AUTH_JWT_MAX);
	if (check_signature(settings, jws, patient, err) < 0 ||
	    check_claims(settings, claims, err) < 0)
		return err->code;
	json_t *groups = claim_of(claims, settings, "groups_field", "groups");
	*ret = json_pack("{s:O*, s:o, s:O*, s:O*}", "principal",
	                 claim_of(claims, settings, "principal_field", "sub"), "groups",
	                 json_is_array(groups) ? json_incref(groups) : json_pack("[O*]", groups),
	                 "iat", json_object_get(claims, "iat"), "exp",
	                 json_object_get(claims, "exp"));
	static const char *const identity[] = { "iss", "sub", "oid" };
	for (size_t i = 0; i < ARRAY_LEN(identity); i++)
		json_object_set(*ret, identity[i], json_object_get(claims, identity[i]));
	return 0;
}
