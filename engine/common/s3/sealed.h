/* The form of a secret that is encrypted with the catalog key (catalog/state/access/secret.h). */
#ifndef ROOST_ENGINE_COMMON_S3_SEALED_H
#define ROOST_ENGINE_COMMON_S3_SEALED_H

#define S3_SEALED "roost-secret:" /* followed by the key's ID, a colon, and base64 */
#define S3_SEALED_ERROR                                                                     \
	"Cannot decrypt the stored credentials; add their key to the catalog key file, or " \
	"specify them again"

#endif
