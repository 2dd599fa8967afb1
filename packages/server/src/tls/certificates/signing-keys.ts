import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeId } from 'synod/internal/core'
import { isSameKey } from 'synod/internal/runtime'
import { signersName, signingKeyName } from '../../config/certificate-flags.ts'
import { CommandError, messageOf } from '../../base/exit.ts'
import { memberWithKey } from '../../base/identity.ts'
import { readBytes } from '../../base/input.ts'
import { signerText, type SigningSettings } from '../../config/signers.ts'
import type { CertificateFolder } from './folder.ts'
import { pemOf } from './reading.ts'

// With `--engine pbft`, each member signs its messages with its own Ed25519 key, and has a "signers" file with the
// public keys of all members.

/**
 * Creates the missing signing keys, and writes the signers file to each member's folder. An existing key is never
 * replaced, because the cluster ID is derived from the keys.
 */
export function createSigningKeys(folder: CertificateFolder): void {
  const names = folder.existing('members')
  const lines: string[] = []
  for (const name of names) {
    const file = join(folder.place('members', name), signingKeyName)
    if (!existsSync(file)) {
      const { privateKey } = generateKeyPairSync('ed25519')
      folder.writeFile('members', name, signingKeyName, privateKey.export({ type: 'pkcs8', format: 'pem' }), 0o600)
    }

    const spki = createPublicKey(readFileSync(file)).export({ type: 'spki', format: 'der' })
    lines.push(`${name} ${spki.toString('base64')}\n`)
  }

  for (const name of names) folder.writeFile('members', name, signersName, lines.join(''), 0o644)
}

/** Reads this member's private key. Throws a `CommandError` if it does not match the member's public key. */
export function readSigningKey({ keyFile, signersFile, publicKeys }: SigningSettings, self: NodeId): KeyObject {
  const key = privateKeyIn(keyFile)
  const publicKey = createPublicKey(key)

  // An initial member's public key is listed under its ID. A member that was added later has an ID that is derived from
  // its public key, so for such a member the ID itself proves that the key is right.
  if (isSameKey(publicKeys[self], publicKey)) return key
  if (memberWithKey(signerText(publicKey)) === self) return key

  throw new CommandError(
    `--signing-key-file ${keyFile} is not the key that --signers-file ${signersFile} names for this member`,
  )
}

function privateKeyIn(file: string): KeyObject {
  const pem = pemOf(readBytes(file, `--signing-key-file ${file}`))
  let key: KeyObject
  try {
    key = createPrivateKey(pem)
  } catch (error) {
    throw new CommandError(`--signing-key-file ${file}: no private key in PEM: ${messageOf(error)}`)
  }

  if (key.asymmetricKeyType === 'ed25519') return key
  throw new CommandError(`--signing-key-file ${file}: the key is of type ${key.asymmetricKeyType}, not Ed25519`)
}
