/* Linked into static programs, which cannot use shared libraries of the host. */
#define _GNU_SOURCE
#include <stddef.h>
#include <string.h>
#include <sys/random.h>

extern int __nss_configure_lookup(const char *database, const char *sources);

/*
 * Resolves host names with /etc/hosts and DNS only. Other sources in /etc/nsswitch.conf, such as "myhostname", are shared
 * libraries. They need the C library of the host, and a static program that loads one crashes.
 */
__attribute__((constructor)) static void use_files_and_dns(void)
{
    __nss_configure_lookup("hosts", "files dns");
}

/*
 * Replaces the look-up of symbols at run time, which finds none in a static program. Without getrandom, the crate of this
 * name reads /dev/urandom, which does not exist in an empty root directory.
 */
void *dlsym(void *library, const char *name)
{
    (void)library;
    return strcmp(name, "getrandom") == 0 ? (void *)getrandom : NULL;
}
