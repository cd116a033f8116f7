"""The signing keys of repositories. golem appends this file to driver.py."""
import hashlib

import dnf.crypto
import dnf.yum.misc

# The base64 of an armored key: after the headers' empty line, and before the checksum.
ARMORED_PACKETS = re.compile(r"\n\n([A-Za-z0-9+/\n]+=*)\n(?:=....\n)?-----END")


def first_packet(packets):
    """Returns the body of the first OpenPGP packet (RFC 4880, 4.2)."""
    is_new_format = packets[0] & 0x40
    if not is_new_format:
        start = 1 + (1 << (packets[0] & 3))
        length = int.from_bytes(packets[1:start], "big")
    elif packets[1] < 192:
        start, length = 2, packets[1]
    elif packets[1] < 224:
        start, length = 3, ((packets[1] - 192) << 8) + packets[2] + 192
    else:
        start, length = 6, int.from_bytes(packets[2:6], "big")
    return packets[start:start + length]


def identify(key):
    """Returns the id and the fingerprint of the primary key, by which rpm lists a key. dnf has those of the signing subkey."""
    body = first_packet(dnf.yum.misc.procgpgkey(key.raw_key))
    if body[0] != 4:
        return key.rpm_id, key.fingerprint
    fingerprint = hashlib.sha1(b"\x99" + len(body).to_bytes(2, "big") + body).hexdigest()
    return fingerprint[-8:], fingerprint.upper()


class Keys:
    def __init__(self, base, request, scratch):
        self.base, self.request, self.scratch = base, request, scratch
        self.approved, self.unread = request.get("keys") or [], []

    def missing(self, repositories):
        """Describes the keys of the named repositories that rpm lacks."""
        imported = {text_of(h["version"]): "".join(text_of(h["pubkeys"][0]).split()) for h in rpm.TransactionSet().dbMatch("name", "gpg-pubkey")}
        imported = {key_id: packets for key_id, packets in imported.items() if key_id not in (self.request.get("dropped") or [])}
        keys = {}
        for repo in (self.base.repos[name] for name in sorted(repositories)):
            for url in repo.gpgkey if repo.gpgcheck else []:
                for key in self.read(url, repo, set(imported.values())):
                    key_id, fingerprint = identify(key)
                    if key_id not in imported:
                        users = {r.id for r in self.base.repos.iter_enabled() if url in list(r.gpgkey)}
                        users.update(keys[fingerprint]["repositories"] if fingerprint in keys else [])
                        keys[fingerprint] = {"id": key_id, "fingerprint": fingerprint, "user": key.userid, "url": url,
                                             "repositories": sorted(users), "armor": key.raw_key.decode()}
        return [keys[fingerprint] for fingerprint in sorted(keys)]

    def read(self, url, repo, imported):
        """Returns the keys at a URL; none if rpm has exactly those, because gpg would take a quarter of a small resolution's time."""
        text = (self.request["repositories"].get("planned") or {}).get(re.sub("^file:/+", "/", url))
        keys = []
        try:
            if text is None:
                with dnf.util._urlopen(url, repo=repo) as f:
                    data = f.read()
            else:
                data = text.encode()
            blocks = ARMORED_PACKETS.findall(data.decode(errors="replace"))
            if blocks and len(blocks) == data.count(b"-----BEGIN") and imported.issuperset("".join(block.split()) for block in blocks):
                return []
            with tempfile.TemporaryFile(dir=self.scratch) as f:
                f.write(data)
                f.seek(0)
                keys = dnf.crypto.rawkey2infos(f)
        except Exception as e:  # each version of dnf passes on the errors of another library
            print(e, file=sys.stderr)
        if not keys and url not in self.unread:
            self.unread.append(url)  # rpm may have the key already
        return keys

    def check_signature(self, pkg):
        """Raises a Failure unless the signature is good. It first imports the repository's approved keys, if one is needed."""
        lacks_key = 1
        verdict, message = self.base.package_signature_check(pkg)
        own = [key for key in self.approved if pkg.reponame in key["repositories"]]
        if verdict == lacks_key and own:
            for key in own:
                self.approved.remove(key)
                if self.base._ts.pgpImportPubkey(dnf.yum.misc.procgpgkey(key["armor"].encode())) != 0:
                    raise Failure("signature", "rpm refuses the key " + key["url"], want=pkg.name)
            verdict, message = self.base.package_signature_check(pkg)
        if verdict == lacks_key and not self.missing([pkg.reponame]) and self.unread:
            raise Failure("key", " ".join(self.unread), want=pkg.name)
        if verdict != 0:
            raise Failure("signature", message, want=pkg.name)
