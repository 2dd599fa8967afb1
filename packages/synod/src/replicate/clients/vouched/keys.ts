import { createPublicKey, type KeyObject } from 'node:crypto'
import { anObject, aString, byzantineFaults, checkOptions, type Rules } from '../../../core/index.ts'
import { Ed25519Signatures } from '../../../runtime/signatures.ts'
import { readPrivateKey, readPublicKeys } from '../../base/key-texts.ts'
import { keyTextOf } from './statements.ts'
import type { Voters } from './tally.ts'

/** The Ed25519 keys of a client that trusts no single member, in PEM format. */
export interface ClientSigning {
  /** This client's private key. Its commands get the public key as `context.signer`. */
  readonly key: string
  /** The public keys of all voting members, by name, as in the members' own `signing` option. */
  readonly publicKeys: Readonly<Record<string, string>>
}

/** `ClientSigning`, parsed. */
export interface ClientKeys {
  readonly privateKey: KeyObject
  /** The client's public key, in the text form that its commands get as `context.signer`. */
  readonly signer: string
  /** The name of each voting member, by its public key. */
  readonly voters: Voters
}

const rules: Rules<ClientSigning> = { key: aString, publicKeys: anObject }

/** Parses and checks the `signing` option of `connect`. Throws a `TypeError` that says what to change. */
export function readClientKeys(signing: ClientSigning, addresses: readonly string[]): ClientKeys {
  checkOptions('signing', signing, rules)
  const privateKey = readPrivateKey(signing.key)
  const publicKeys = readPublicKeys(signing.publicKeys ?? {})

  // This object is built only as a check: its constructor throws for keys that are not Ed25519.
  void new Ed25519Signatures(privateKey, publicKeys)

  const voters = new Map(Object.entries(publicKeys).map(([name, key]) => [keyTextOf(key), name]))

  const { min } = byzantineFaults.initialMembers
  if (voters.size < min)
    throw new TypeError(`signing.publicKeys: list the keys of all members. A pbft cluster has at least ${min}`)

  const addressCount = new Set(addresses).size
  if (addressCount < voters.size)
    throw new TypeError(
      `a client with \`signing\` asks every member itself, so it needs all ${voters.size} addresses, not ${addressCount}`,
    )

  return { privateKey, signer: keyTextOf(createPublicKey(privateKey)), voters }
}
