// Turns the option `secret` into the pre-shared keys of TLS 1.3. Nothing here puts a secret into a message.
import type { KeyObject } from 'node:crypto'

/** Whose secret a key is derived from. Only `member` may act as a peer, or administer the cluster. */
export type Role = 'member' | 'client'

/** A key that both sides of a connection derive from the same secret. */
export interface PresharedKey {
  readonly role: Role
  /** Names the key in a handshake, in plain text. Neither the key nor the secret can be computed from it. */
  readonly id: string
  /** Unlike a buffer, a `KeyObject` does not show its bytes when it is printed. */
  readonly value: KeyObject
}

/** The keys of one or more secrets. A listener accepts any of them, and a dialer offers them in order. */
export interface PresharedKeys {
  readonly keys: readonly PresharedKey[]
}

const secretLengthMin = 32
const generationAdvice = 'Generate one with `openssl rand -hex 32`'

/** A comma or white space separates secrets, so that one environment variable or file can hold a list. */
const separator = /\s*,\s*|\s+/

/**
 * Returns the secrets in `options.secret`, or undefined if there is no such property. A property that is undefined or
 * empty is an error, because an unset environment variable must not turn security off. `name` stands for the option in
 * the `TypeError`.
 */
export function secretsIn(options: { readonly secret?: unknown }, name = 'secret'): readonly string[] | undefined {
  if (!('secret' in options)) return undefined

  const texts: readonly unknown[] = Array.isArray(options.secret) ? Array.from(options.secret) : [options.secret]
  if (texts.length === 0) throw new TypeError(`${name} is an empty list: it needs a secret. ${generationAdvice}`)

  const secrets = texts.flatMap((text) => (typeof text === 'string' ? text.trim().split(separator) : [text]))
  return secrets.map((secret, i) => {
    const subject = secrets.length === 1 ? name : `${name}: entry ${i + 1} of ${secrets.length}`
    const listHint = secrets.length > texts.length ? ' (commas and white space separate secrets)' : ''
    return checkSecret(secret, subject, listHint)
  })
}

function checkSecret(secret: unknown, subject: string, listHint: string): string {
  if (secret === undefined || secret === null || secret === '') {
    const state = secret === '' ? 'empty' : String(secret)
    throw new TypeError(
      `${subject} is ${state}${listHint}: check the environment variable or file that it comes from. ${generationAdvice}`,
    )
  }
  if (typeof secret !== 'string')
    throw new TypeError(`${subject} must be a string: to read a file, use readFileSync(path, 'utf8')`)
  if (secret.length < secretLengthMin)
    throw new TypeError(`${subject} has fewer than ${secretLengthMin} characters${listHint}. ${generationAdvice}`)

  return secret
}

/** Derives a key from each secret. The same secret gives unrelated keys for the two roles. */
export function deriveKeys(secrets: readonly string[], role: Role): readonly PresharedKey[] {
  checkRuntime()

  // Loaded here, so that a client without a secret never pays for it.
  const { createSecretKey, hkdfSync } = process.getBuiltinModule('node:crypto')
  const derive = (secret: string, purpose: string, length: number): Buffer =>
    Buffer.from(hkdfSync('sha256', secret, 'synod secret 1', `${role} ${purpose}`, length))

  return [...new Set(secrets)].map((secret) => ({
    role,
    id: derive(secret, 'id', 8).toString('hex'),
    value: createSecretKey(derive(secret, 'key', 32)),
  }))
}

/** These runtimes accept the options for pre-shared keys and ignore them, so every handshake would fail. */
function checkRuntime(): void {
  const runtime = ['Bun', 'Deno'].find((name) => name.toLowerCase() in process.versions)
  if (runtime === undefined) return

  throw new Error(
    `\`secret\` needs TLS with pre-shared keys, which the runtime ${runtime} lacks: run this program with Node.js`,
  )
}

/** Tells the keys of a secret from the settings for certificates. */
export function isSecret(tls: object | undefined): tls is PresharedKeys {
  return tls !== undefined && 'keys' in tls
}
