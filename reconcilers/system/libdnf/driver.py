"""golem's driver for dnf 4's Python API. golem appends downloads.py, keys.py and a call of main with one request, and reads one reply.

protocol.go describes the request and the reply. The driver only carries a request out; every decision is golem's. It must run on Python 3.6.
"""
import json
import os
import re
import shutil
import sys
import tempfile
import time

import dnf
import dnf.callback
import dnf.lock
import dnf.rpm
import dnf.selector
import dnf.util
import hawkey
import libdnf.transaction as history
import rpm

REPOSITORY_DIR = "/etc/yum.repos.d"


class Failure(Exception):
    def __init__(self, kind, message, **more):
        self.reply = dict(more, kind=kind, message=str(message).strip())


class AcceptMetadataKey(dnf.callback.KeyImport):
    """Accepts the key for repo_gpgcheck, as dnf -y does. That key goes to dnf's cache, and not to rpm."""

    def _confirm(self, *_):
        return True


class Progress(dnf.callback.TransactionProgress):
    def __init__(self, reply):
        super().__init__()
        self.reply = reply

    def error(self, message):
        is_of_trigger = "<unknown>" in message or "TRIGGER" in message  # dnf names the package that set it off, and not its owner
        if not is_of_trigger:
            self.reply.setdefault("errors", []).append(str(message))

    def scriptout(self, text):
        if text:
            self.reply.setdefault("output", []).extend(text.decode(errors="replace").splitlines())


def text_of(value):
    """Older versions of rpm give bytes."""
    return value.decode() if isinstance(value, bytes) else value


def describe(pkg, **more):
    return dict(more, name=pkg.name, version=pkg.evr, arch=pkg.arch)


def nevra(package):
    return "{name}-{version}.{arch}".format(**package)


def fits(pkg, pattern):
    return re.fullmatch(pattern, "%d:%s-%s" % (pkg.epoch, pkg.version, pkg.release))


def named(query, name):
    """Selects the packages for NAME or NAME.ARCH."""
    bare, _, arch = name.rpartition(".")
    return query.filter(name=name) or query.filter(name=bare, arch=arch)


class Driver:
    def __init__(self, request, scratch):
        self.request, self.scratch, self.reply = request, scratch, {}
        self.base = dnf.Base()
        conf = self.base.conf
        conf.read()
        conf.substitutions.update_from_etc("/", varsdir=conf.varsdir)
        conf.exit_on_lock, conf.assumeyes, conf.assumeno = True, False, False
        self.base.cmds = ["golem"]  # for dnf history
        self.keys, self.downloads = Keys(self.base, request, scratch), Downloads(self.base, self.await_lock)

    def list(self, field):
        return self.request.get(field) or []

    def await_lock(self, attempt):
        deadline = time.monotonic() + self.request["patience"]
        while True:
            try:
                return attempt()
            except dnf.exceptions.ProcessLockError as e:
                if time.monotonic() >= deadline:
                    raise Failure("locked", e.pid)
                time.sleep(0.2)

    def load(self):
        """Reads rpm's database, the repositories and the offered files. A repository that cannot be read is left out."""
        base, sources = self.base, self.request.get("repositories")
        if self.request["verb"] == "run" and os.geteuid() != 0:
            raise Failure("user", "")
        # Another dnf's transaction would show half of its result. A transaction of golem's keeps the lock.
        lock = dnf.lock.build_rpmdb_lock(base.conf.persistdir, True)
        self.await_lock(lock.__enter__)
        if self.request["verb"] != "run":
            lock.__exit__()
        self.held_lock = lock.target if self.request["verb"] == "run" else None
        base.init_plugins()
        base.pre_configure_plugins()
        if sources:
            self.read_repositories(sources)
        base.configure_plugins()
        enabled = list(base.repos.iter_enabled())
        demands_signatures = rpm.expandMacro("%_pkgverify_level") in ("signature", "all")  # dnf's command then overrides gpgcheck, too
        for repo in enabled:
            repo.gpgcheck = repo.gpgcheck or demands_signatures
            repo.skip_if_unavailable, repo.metadata_expire = True, 0 if sources and sources.get("refresh") else -1
            repo._set_key_import(AcceptMetadataKey())
        self.await_lock(lambda: base.fill_sack(load_available_repos=bool(sources)))
        if sources:
            self.reply["dead"] = sorted([r.id for r in enabled if not r.enabled] + (sources.get("skip") or []))
        if self.list("offered"):
            base.add_remote_rpms(self.list("offered"))
            if self.request["verb"] != "run":
                base._plugins.run_sack()  # versionlock has not seen these files
        self.everything = base.sack.query(flags=hawkey.IGNORE_EXCLUDES)

    def read_repositories(self, sources):
        base, planned = self.base, sources.get("planned") or {}
        if planned:
            preview = os.path.join(self.scratch, "repos")
            os.mkdir(preview)
            for path, text in planned.items():
                if os.path.dirname(path) == REPOSITORY_DIR:
                    with open(os.path.join(preview, os.path.basename(path)), "w", encoding="utf-8") as f:
                        f.write(text)
            base.conf.reposdir = [preview if d.rstrip("/") == REPOSITORY_DIR else d for d in base.conf.reposdir]
        base.read_all_repos()
        for repo in list(base.repos.iter_enabled()):
            if repo.id in (sources.get("skip") or []):
                repo.disable()

    def find(self, package, query):
        """Returns one exact version from a query, or None. It prefers the package's own repository."""
        found = [p for p in query.filter(name=package["name"], arch=package["arch"]) if p.evr == package["version"]]
        found.sort(key=lambda p: p.reponame != package.get("repository", hawkey.CMDLINE_REPO_NAME))
        return found[0] if found else None

    def arrival(self, package):
        pkg = self.find(package, self.everything.available())
        if pkg is None:
            raise Failure("download", "no repository has %s any more" % nevra(package))
        return pkg

    def installed(self, package):
        pkg = self.find(package, self.everything.installed())
        if pkg is None:
            raise Failure("failed", "%s is no longer installed" % nevra(package))
        return pkg

    def in_repositories(self):
        return self.everything.available().filter(reponame__neq=hawkey.CMDLINE_REPO_NAME)

    def install(self, packages):
        self.base.goal.install(select=dnf.selector.Selector(self.base.sack).set(pkg=packages), optional=False)

    def add_exact_jobs(self):
        for package in self.list("erase"):
            self.base.goal.erase(self.installed(package), clean_deps=False)
        for package in self.list("add"):
            self.install([self.arrival(package)])

    def candidates(self, want):
        name, pattern = want["name"], want.get("version")
        visible = self.base.sack.query().available().filter(arch__neq=["src", "nosrc"])
        every = named(self.everything.available().filter(arch__neq=["src", "nosrc"]), name)
        found = named(visible, name) if every or pattern else visible.filter(provides=name)
        fitting = [p for p in found if not pattern or fits(p, pattern)]
        from_repositories = [p for p in fitting if p.reponame != hawkey.CMDLINE_REPO_NAME]
        if fitting:
            return from_repositories or fitting
        if any(not pattern or fits(p, pattern) for p in every):
            raise Failure("excluded", name, want=name)
        raise Failure("version" if every else "unknown", " ".join(dict.fromkeys(p.evr for p in sorted(every))), want=name)

    def solve(self):
        """Resolves the exact jobs together with the wants. It returns the transaction's items, and each want's candidates."""
        base = self.base
        candidates = {want["name"]: self.candidates(want) for want in self.list("wants")}
        for limit in self.list("limits"):
            others = [p for p in named(self.everything.available(), limit["name"]) if not fits(p, limit.get("version", ""))]
            base.sack.add_excludes(self.everything.filter(pkg=others))
        base.conf.install_weak_deps = base.conf.install_weak_deps and self.request.get("weak", False)
        self.avoid_weak_dependencies_of([self.arrival(p) for p in self.list("add")], sum(candidates.values(), []))
        self.add_exact_jobs()
        for packages in candidates.values():
            self.install(packages)
        try:
            base.resolve()
        except dnf.exceptions.DepsolveError as first:
            try:
                base.resolve(allow_erasing=True)  # golem then names the packages that are in the way
            except dnf.exceptions.Error:
                raise Failure("unresolvable", first)
        return [i for i in base.transaction if i.action != history.TransactionItemAction_REASON_CHANGE], candidates

    def avoid_weak_dependencies_of(self, earlier, wanted):
        """Earlier transactions of the plan have made their own choice of weak dependencies."""
        if earlier and hasattr(self.base.conf, "exclude_from_weak"):
            def recommended(packages):
                return {p.name for p in self.everything.filter(provides=[r for pkg in packages for r in pkg.recommends])}
            self.base.conf.exclude_from_weak = list(self.base.conf.exclude_from_weak) + sorted(recommended(earlier) - recommended(wanted))

    def newest(self):
        self.reply["newest"] = {}
        for want in self.list("wants"):
            offered = named(self.base.sack.query().available(), want["name"])
            best = min((self.base.repos[p.reponame].priority for p in offered), default=0)
            newer = [p for p in offered.upgrades() if self.base.repos[p.reponame].priority == best]
            if newer:
                self.reply["newest"][want["name"]] = max(newer).evr

    def resolve(self):
        items, candidates = self.solve()
        arriving = [i for i in items if i.action in dnf.transaction.FORWARD_ACTIONS]
        leaving = [i.pkg for i in items if i.action not in dnf.transaction.FORWARD_ACTIONS]
        self.reply["add"] = sorted((self.describe_arrival(i) for i in arriving), key=nevra)
        self.reply["erase"] = sorted((describe(p) for p in leaving), key=nevra)
        result = {str(i.pkg) for i in arriving} | ({str(p) for p in self.everything.installed()} - {str(p) for p in leaving})
        self.reply["chosen"] = {name: next(p.name for p in packages if str(p) in result) for name, packages in candidates.items()}
        self.reply["streams"] = self.new_streams()
        requested = {nevra(p) for p in self.list("add") + self.list("erase")}
        self.tell_contents([i.pkg for i in arriving if str(i.pkg) not in requested])
        self.tell_obtainable([p for p in leaving if str(p) not in requested])
        self.reply["keys"] = self.keys.missing({i.pkg.reponame for i in arriving} - {hawkey.CMDLINE_REPO_NAME})
        self.reply["unread_keys"] = self.keys.unread

    def describe_arrival(self, item):
        pkg = item.pkg
        arrival = describe(pkg, reason=history.TransactionItemReasonToString(item.reason), source=pkg.source_name or "",
                           is_downgrade=item.action == history.TransactionItemAction_DOWNGRADE)
        if pkg.reponame != hawkey.CMDLINE_REPO_NAME:
            arrival["repository"] = pkg.reponame
        return arrival

    def new_streams(self):
        """Describes the module streams that dnf would enable with the resolved transaction."""
        modules = self.base._moduleContainer

        def packages(name, stream):
            return sorted({artifact.rsplit("-", 2)[0] for m in modules.query(name, stream, "", "", "") for artifact in m.getArtifacts()})

        return [{"name": name, "stream": stream, "packages": packages(name, stream)} for name, stream in sorted(dict(modules.getEnabledStreams()).items())]

    def tell_contents(self, packages):
        problem = self.downloads.try_fetch(packages)
        if problem is None:
            self.reply["contents"] = {str(p): contents_of(p) for p in packages}
        else:
            self.reply["unfetched"] = problem
            self.reply["contents"] = {str(p): [{"path": path, "is_config": path.startswith("/etc/")} for path in p.files] for p in packages}

    def tell_obtainable(self, packages):
        self.reply["obtainable"] = sorted(self.downloads.copies(packages, self.in_repositories()))

    def hidden(self, packages):
        """Selects the packages that a lock, an exclude or a module stream hides."""
        visible = self.base.sack.query()
        return [p for p in packages if not visible.filter(pkg=[p])]

    def relate(self):
        """Tells which packages need the subjects, and what the returning packages need and conflict with."""
        erased = {nevra(p) for p in self.list("erase")}
        returning = [self.arrival(p) for p in self.list("returning")]
        present = [p for p in self.everything.installed() if str(p) not in erased] + [self.arrival(p) for p in self.list("add")]
        subjects = [p for p in present if p.name in self.list("subjects")]
        self.reply["excluded"] = sorted(str(p) for p in self.hidden(returning + subjects))
        kernel = self.base.sack.get_running_kernel() if self.base.conf.protect_running_kernel else None
        self.reply["protected"] = sorted(str(p) for p in subjects if p.name in self.base.conf.protected_packages or p == kernel)
        self.tell_contents(returning)
        self.tell_obtainable(subjects)
        later = self.later_arrivals({str(p) for p in present})
        self.reply["later"] = sorted(str(p) for p in later)
        world = self.everything.filter(pkg=present + returning + later).apply()
        self.reply["needs"] = sorted(self.needs(world, subjects, returning, later), key=lambda need: json.dumps(need, sort_keys=True))
        self.reply["conflicts"] = sorted([str(p), str(other)] for p in returning for other in self.rivals(world, p))

    def later_arrivals(self, present):
        if not self.list("wants"):
            return []
        try:
            items, _ = self.solve()
        except Failure:
            return []  # their own transaction reports the failure
        return [i.pkg for i in items if i.action in dnf.transaction.FORWARD_ACTIONS and str(i.pkg) not in present]

    def needs(self, world, subjects, returning, later):
        def providers(dependency):
            text = str(dependency)
            found = set(world.filter(provides=dependency)) | (set(world.filter(file=text)) if text.startswith("/") else set())
            return sorted(str(p) for p in found)

        changing = {str(p) for p in subjects + returning}
        changing_query = world.filter(pkg=subjects + returning)
        for pkg in set(world.filter(requires=changing_query)) | set(world.filter(recommends=changing_query)) | set(returning):
            for is_weak, dependencies in ((False, pkg.requires), (True, pkg.recommends)):
                too_late = set() if is_weak or pkg in later else {str(p) for p in later}
                for dependency in dependencies:
                    text, on = str(dependency), providers(dependency)
                    is_unmet = not on and pkg in returning and not is_weak and not text.startswith(("(", "rpmlib(", "solvable:"))
                    # hawkey lists the providers of both sides of an "and" together.
                    for group in [[one] for one in on] if " and " in text else [on]:
                        if is_unmet or (group and changing.issuperset(set(group) - too_late) and str(pkg) not in group):
                            yield {"by": str(pkg), "text": text, "on": group, "is_weak": is_weak}
        for pkg in subjects:
            for supplemented in {other for dependency in pkg.supplements for other in providers(dependency)}:
                yield {"by": supplemented, "text": pkg.name, "on": [str(pkg)], "is_weak": True}

    def rivals(self, world, pkg):
        own = world.filter(pkg=[pkg])
        found = set(world.filter(provides=pkg.conflicts)) | set(world.filter(conflicts=own)) | set(world.filter(obsoletes=own))
        found |= {other for other in world.filter(provides=pkg.obsoletes) if own.filter(obsoletes=[other])}
        return [other for other in found if other.name != pkg.name]

    def download(self):
        packages = [self.installed(package) for package in self.list("erase")]
        copies, self.reply["files"] = self.downloads.copies(packages, self.in_repositories()), {}
        for name in map(str, packages):
            if name not in copies:
                raise Failure("download", "no repository has %s any more" % name)
            self.reply["files"][name] = shutil.copyfile(copies[name].localPkg(), os.path.join(self.request["dir"], name + ".rpm"))
        self.reply["excluded"] = sorted(str(p) for p in self.hidden(copies.values()))

    def run(self):
        if self.list("add") or self.list("erase"):
            self.run_transaction()
        self.set_reasons()

    def run_transaction(self):
        base = self.base
        base.conf.install_weak_deps, base.conf.localpkg_gpgcheck = False, False  # download has checked each offered file
        base.sack._configure(base.conf.installonlypkgs, 0)
        for pkg in self.hidden(self.arrival(p) for p in self.list("add") if p.get("repository")):
            raise Failure("excluded", pkg.name, want=pkg.name)
        base.sack.reset_excludes()  # for the offered files, which golem has checked
        self.add_exact_jobs()
        try:
            base.resolve()
        except dnf.exceptions.Error as e:
            raise Failure("unresolvable", e)
        base._moduleContainer.rollback()  # golem enables the streams itself
        arriving, leaving = base.transaction.install_set, base.transaction.remove_set
        planned = {nevra(p) for p in self.list("add") + self.list("erase")}
        extra = sorted({str(p) for p in arriving | leaving} - planned)
        if extra:
            raise Failure("unresolvable", "dnf would also change " + ", ".join(extra))
        reasons = {nevra(p): p["reason"] for p in self.list("reasons")}
        for item in base.transaction:
            if item.action in dnf.transaction.FORWARD_ACTIONS and str(item.pkg) in reasons:
                item.reason = history.StringToTransactionItemReason(reasons[str(item.pkg)])
        self.downloads.fetch(list(arriving))
        for pkg in sorted(arriving):
            self.keys.check_signature(pkg)
        base.do_transaction(Progress(self.reply))

    def set_reasons(self):
        """Does the work of dnf mark, which knows only three of the reasons."""
        swdb = self.base.history
        swdb.close()
        has_changed = False
        for package in self.list("reasons"):
            pkg, reason = self.find(package, self.everything), history.StringToTransactionItemReason(package["reason"])
            if pkg is not None and swdb.rpm.get_reason(pkg) != reason:
                swdb.set_reason(pkg, reason)
                has_changed = True
        if has_changed:
            last = swdb.last()
            version = last.end_rpmdb_version if last else ""
            swdb.beg(version, [], [], "golem")
            swdb.end(version)

    def serve(self):
        self.held_lock = None
        try:
            self.load()
            getattr(self, self.request["verb"])()
        except Failure as failure:
            self.reply["failure"] = failure.reply
        except dnf.exceptions.Error as e:
            self.reply["failure"] = Failure("failed", e).reply
        self.downloads.tidy(are_spent=self.request["verb"] in ("download", "run") and "failure" not in self.reply)
        self.base.close()
        if self.held_lock and os.path.exists(self.held_lock):  # dnf's own transaction has removed the file
            with open(self.held_lock) as f:
                if f.read() == str(os.getpid()):
                    os.unlink(self.held_lock)
        return self.reply


def main(request):
    replies = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # plugins print
    with tempfile.TemporaryDirectory(prefix="golem-dnf-") as scratch:
        reply = Driver(json.loads(request), scratch).serve()
    json.dump(reply, replies, sort_keys=True)
    replies.close()
    sys.stderr.flush()
    os._exit(0)  # dnf's databases are closed, and Python would take long to free its modules
