import { createPublicKey, type KeyObject } from 'node:crypto'
import type { NodeId } from 'synod/internal/core'
import { messageOf, UsageError } from '../base/exit.ts'
import type { ClusterIdentity } from '../base/identity.ts'
import { readStartupFile } from '../base/input.ts'
import { decodeText } from '../base/text-decoding.ts'
import { settingTable, type ValuesOf } from './setting-table.ts'

// With `--engine pbft`, members sign their messages. Each has its own private key, and all have the same list of public
// keys, which is part of the cluster ID.

export const signingSettings = settingTable([
  {
    flag: '--signing-key-file',
    argument: 'file',
    description: "With --engine pbft: this member's private signing key (Ed25519, PEM)",
  },
  {
    flag: '--signers-file',
    argument: 'file',
    description: 'With --engine pbft: the names and public keys of all members. Must be the same on each of them',
  },
])

export type SigningOptions = ValuesOf<typeof signingSettings>

/** The keys of a cluster whose members sign their messages. */
export interface SigningSettings {
  /** The file of this member's private key. */
  readonly keyFile: string
  readonly signersFile: string
  readonly publicKeys: Readonly<Record<NodeId, KeyObject>>
}

/**
 * Reads a signers file, and returns the public keys by member name. The file has one line for each member: its name and
 * its public key in base64, which is the body of the key's PEM file. Text after `#` is a comment.
 */
export function signersIn(file: string): ReadonlyMap<string, string> {
  const signers = new Map<string, string>()
  const setting = `--signers-file ${file}`
  const lines = decodeText(readStartupFile(file, setting), setting).split(/\r\n?|\n/)

  for (const [i, line] of lines.entries()) {
    const where = `--signers-file ${file}: line ${i + 1}`
    const [name, key, ...more] = line.replace(/#.*/, '').trim().split(/\s+/)
    if (name === undefined || name === '') continue

    if (key === undefined || more.length > 0)
      throw new UsageError(`${where}: expected a member's name and its public key, separated by a space`)
    if (signers.has(name)) throw new UsageError(`${where}: ${name} appears twice`)

    // Signatures do not name their signer. If two members had the same key, each vote of one would also count for the
    // other. A key is decoded and encoded again before the comparison, because base64 can spell it in several ways.
    const normalizedKey = signerText(publicKey(key, where))
    const twin = [...signers.keys()].find((other) => signers.get(other) === normalizedKey)
    if (twin !== undefined)
      throw new UsageError(`${where}: ${name} has the same key as ${twin}: each member needs its own`)
    signers.set(name, normalizedKey)
  }
  return signers
}

/** Encodes a public key for signers files and member metadata. */
export function signerText(key: KeyObject): string {
  return key.export({ type: 'spki', format: 'der' }).toString('base64')
}

/** The inverse of `signerText`. Throws a `UsageError` that begins with `where`. */
export function publicKey(text: string, where: string): KeyObject {
  let key: KeyObject
  try {
    key = createPublicKey({ key: Buffer.from(text, 'base64'), format: 'der', type: 'spki' })
  } catch (error) {
    throw new UsageError(`${where}: expected a public key in base64: ${messageOf(error)}`)
  }

  if (key.asymmetricKeyType === 'ed25519') return key
  throw new UsageError(`${where}: the key is of type ${key.asymmetricKeyType}, but must be Ed25519`)
}

/** Converts the two flags to settings. Throws a `UsageError` if a flag or a member's key is missing. */
export function resolveSigners(
  { signingKeyFile, signersFile }: SigningOptions,
  cluster: ClusterIdentity,
): SigningSettings {
  if (signingKeyFile === undefined || signersFile === undefined)
    throw new UsageError(
      '--engine pbft needs --signing-key-file and --signers-file: `synod certificates create` creates both',
    )
  return { keyFile: signingKeyFile, signersFile, publicKeys: publicKeysIn(signersFile, cluster) }
}

/** The public keys of the cluster's initial members, by member ID (`node`). Throws a `UsageError` if one is missing. */
export function publicKeysIn(signersFile: string, cluster: ClusterIdentity): SigningSettings['publicKeys'] {
  const signers = signersIn(signersFile)
  return Object.fromEntries(
    cluster.members.map(({ name, node }) => {
      const text = signers.get(name)
      if (text === undefined) throw new UsageError(`--signers-file ${signersFile} has no key for member ${name}`)
      return [node, publicKey(text, `--signers-file ${signersFile}`)]
    }),
  )
}
