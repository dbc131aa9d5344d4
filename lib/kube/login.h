/* Resolves the FE user and its Secret from a StarRocksCluster.
 *
 * Thread: plain functions. Ownership: results that are not malloc'd point into the CR. Only the CR is read. */
#ifndef ROOST_KUBE_LOGIN_H
#define ROOST_KUBE_LOGIN_H

#include <jansson.h>

#include "lib/base/tls_mode.h"

/* Where a password is: itself, or a key of a Secret; all NULL: nowhere. */
struct kube_password {
	const char *value, *secret, *key;
};
/* root's: spec.rootPasswordSecret, or else the generated one in status.rootPasswordSecret. */
struct kube_password kube_login_root(const json_t *cr);
/* The one without a rootPasswordSecret: MYSQL_PWD of the FE's environment, itself or by Secret. */
struct kube_password kube_login_env(const json_t *env);

/* The operator's own user; NULL: root sends the statements. Without spec.sqlUser, Roost's engine has one if a Secret has
 * root's password. */
const char *kube_login_user(const json_t *cr);
/* The Secret with that user's password, under KUBE_LOGIN_KEY; malloc'd. */
char *kube_login_user_secret(const char *cluster);
#define KUBE_LOGIN_KEY "password"

/* Which field of spec.tls names the Secret with the CA (ca.crt). */
const char *kube_login_ca_field(const json_t *tls);

/* In this value of status.tls.mode, nodes are in the mode preferred, but their internal ports reject clear text. */
#define KUBE_TLS_INTERNAL "internal"
/* The mode that the operator has reached (status.tls.mode). */
enum tls_mode kube_login_tls_mode(const json_t *cr);
/* The settings, shaped as spec.tls, by which clients verify the FE now; NULL: it may have no certificate. */
const json_t *kube_login_tls(const json_t *cr);
/* {secretName, caSecretName?, serverName} of settings shaped as spec.tls, new; NULL for NULL. service: the default name. */
json_t *kube_login_certificate(const json_t *tls, const char *service);

#endif
