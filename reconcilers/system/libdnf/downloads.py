"""The packages' files. golem appends this file to driver.py.

A plan downloads into dnf's cache, where the apply finds the files.
"""
import contextlib

import dnf.persistor

# A plan's download that no apply has used is deleted after this many seconds.
DOWNLOAD_LIFE = 24 * 60 * 60


def contents_of(pkg):
    """Lists the paths in a package's file. A repository's own lists may be incomplete, and newer versions of dnf do not load them."""
    header = dnf.rpm._header(pkg.localPkg())
    flags = zip(header[rpm.RPMTAG_FILENAMES], header[rpm.RPMTAG_FILEFLAGS])
    return [{"path": text_of(path), "is_config": flag & (rpm.RPMFILE_CONFIG | rpm.RPMFILE_GHOST) == rpm.RPMFILE_CONFIG} for path, flag in flags]


class Downloads:
    def __init__(self, base, await_lock):
        self.base, self.await_lock, self.cached = base, await_lock, set()
        # After a transaction, dnf would also delete the files for the plan's later transactions.
        self.keeps_all, base.conf.keepcache, base.conf.deltarpm = base.conf.keepcache, True, False

    def fetch(self, packages):
        self.cached.update(p.localPkg() for p in packages if p.localPkg().startswith(os.path.join(self.base.conf.cachedir, "")))
        try:
            self.await_lock(lambda: self.base.download_packages(packages))
        except dnf.exceptions.Error as e:
            raise Failure("download", e)

    def try_fetch(self, packages):
        """Returns dnf's message if a download fails, and otherwise None."""
        try:
            return self.fetch(packages)
        except Failure as failure:
            if failure.reply["kind"] != "download":
                raise
            return failure.reply["message"]

    def copies(self, packages, offered):
        """Fetches the files of installed packages, and returns a package from offered for each NEVRA that can be had."""
        listed = {str(p): [q for q in offered.filter(name=p.name, arch=p.arch) if q.evr == p.evr] for p in packages}
        first = [twins[0] for twins in listed.values() if twins]
        fetched = first if self.try_fetch(first) is None else []
        found = {}
        for name, twins in listed.items():
            for pkg in twins:
                if (pkg in fetched or self.try_fetch([pkg]) is None) and self.is_trusted(pkg):
                    found[name] = pkg
                    break
        return found

    def is_trusted(self, pkg):
        """Reports whether a package's file is the installed build, or has a good signature."""
        def build(header):
            return header[rpm.RPMTAG_SHA256HEADER] or header[rpm.RPMTAG_SHA1HEADER]

        installed = {build(h) for h in rpm.TransactionSet().dbMatch("name", pkg.name)} - {None}
        try:
            return build(dnf.rpm._header(pkg.localPkg())) in installed or self.base.package_signature_check(pkg)[0] == 0
        except dnf.exceptions.Error:
            return False  # rpm cannot read the file

    def tidy(self, are_spent):
        """Deletes the spent and the old downloads, and leaves the others in dnf's list of the files that it cleans up."""
        if self.keeps_all or not self.cached:
            return
        record = dnf.persistor.TempfilePersistor(self.base.conf.cachedir)
        for path in self.cached.union(record.get_saved_tempfiles()):
            with contextlib.suppress(FileNotFoundError):
                if are_spent if path in self.cached else time.time() - os.stat(path).st_ctime > DOWNLOAD_LIFE:
                    os.unlink(path)
                elif os.path.exists(path):
                    record.tempfiles_to_add.add(path)
        record._write_json_db(record.db_path, sorted(record.tempfiles_to_add))
