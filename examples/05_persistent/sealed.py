"""Sealed connections, written from docs/wire/closed-groups.md. Needs cryptography."""
import base64, hashlib, hmac, itertools, os, re, struct
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

VERSION = b"mpcomm 1"

def read_secret():
    config = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
    path = os.environ.get("MPCOMM_SECRET_FILE") or os.path.join(config, "mpcomm", "secret")
    text = re.sub("#.*", "", open(path, encoding="utf-8").read()).strip()
    return base64.urlsafe_b64decode(text.removeprefix("mpcomm-secret-1-") + "=")

def hkdf(salt, material, count, info=b""):
    """As many keys of 32 bytes as are wanted (RFC 5869)."""
    key, keys = hmac.digest(salt, material, "sha256"), [b""]
    for i in range(count): keys.append(hmac.digest(key, keys[-1] + info + bytes([i + 1]), "sha256"))
    return keys[1:]

class Cipher:
    """Seals, or opens, one text after another."""
    def __init__(self, key):
        self.aead, self.numbers = ChaCha20Poly1305(key), itertools.count()
    def nonce(self): return struct.pack("<IQ", 0, next(self.numbers))
    def seal(self, text, data=b""): return self.aead.encrypt(self.nonce(), text, data)
    def open(self, sealed): return self.aead.decrypt(self.nonce(), sealed, b"")

class Handshake:
    """Noise_NNpsk0_25519_ChaChaPoly_SHA256. Each side makes both messages: one to send, and one to
    compare with what it gets."""
    def __init__(self, psk, prologue=VERSION):
        self.chain = self.hash = hashlib.sha256(b"Noise_NNpsk0_25519_ChaChaPoly_SHA256").digest()
        self.mix_hash(prologue)
        self.chain, mixed, _ = hkdf(self.chain, psk, 3)
        self.mix_hash(mixed)

    def mix_hash(self, data): self.hash = hashlib.sha256(self.hash + data).digest()

    def message(self, public, *shared, payload=b""):
        self.mix_hash(public)
        for material in (public, *shared): self.chain, key = hkdf(self.chain, material, 2)
        sealed = Cipher(key).seal(payload, self.hash)
        self.mix_hash(sealed)
        return public + sealed

class SealedConnection:
    """Can be used in place of the socket `connection`, which this side has opened or accepted."""
    def __init__(self, connection, opened):
        self.connection, self.stream, self.text = connection, connection.makefile("rb"), b""
        handshake = Handshake(*hkdf(b"", read_secret(), 1, b"mpcomm connections 1"))
        key = X25519PrivateKey.generate()
        public = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        if opened: connection.sendall(VERSION + handshake.message(public))
        version, theirs, tag = map(self.stream.read, (8, 32, 16))
        refusal = ConnectionError("The other side has another secret, or none")
        if version != VERSION: raise refusal
        shared = key.exchange(X25519PublicKey.from_public_bytes(theirs))
        expected = handshake.message(theirs, *([shared] if opened else []))
        if not hmac.compare_digest(theirs + tag, expected): raise refusal
        if not opened: connection.sendall(VERSION + handshake.message(public, shared))
        keys = hkdf(handshake.chain, b"", 2)
        self.sending, self.receiving = map(Cipher, keys if opened else reversed(keys))

    def sendall(self, data):
        for at in range(0, len(data), 16384):
            record = self.sending.seal(data[at:at + 16384])
            self.connection.sendall(struct.pack(">H", len(record)) + record)

    def read(self, size):
        while len(self.text) < size and (head := self.stream.read(2)):
            self.text += self.receiving.open(self.stream.read(*struct.unpack(">H", head)))
        text, self.text = self.text[:size], self.text[size:]
        return text

    def makefile(self, mode): return self
    def __enter__(self): return self
    def __exit__(self, *_): self.stream.close(), self.connection.close()
