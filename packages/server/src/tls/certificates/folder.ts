import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { join } from 'node:path'
import { CommandError, messageOf } from '../../base/exit.ts'
import { isOpenToOthers } from '../../base/file-modes.ts'
import type { Authority, Issued } from './certificate.ts'
import { commonNameOf } from './subject.ts'

/** The owners of certificates. */
export type Kind = 'members' | 'clients'

/**
 * The certificates of a cluster, in one directory:
 *
 *     ca.crt, ca.key                    the CA; the key is needed only to issue more certificates
 *     members/NAME/ca.crt               all files of one member: copy the folder to its machine
 *                  server.crt, .key     for its clients
 *                  peer.crt, .key       for the other members; the member's name is in it
 *                  signing.key, signers for `--engine pbft`: its own key, and the public keys of all
 *     clients/NAME/ca.crt               all files of a client
 *                  client.crt, .key
 */
export class CertificateFolder {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  get authorityFile(): string {
    return join(this.path, 'ca.crt')
  }

  /** The directory with the files of one member or client. */
  place(kind: Kind, name: string): string {
    return join(this.path, kind, name)
  }

  /** The names of the members or clients that have certificates. */
  existing(kind: Kind): string[] {
    const directory = join(this.path, kind)
    return existsSync(directory) ? readdirSync(directory).toSorted() : []
  }

  /** Returns undefined if there is no CA. Throws a `CommandError` if the CA cannot sign. */
  readAuthority(): Authority | undefined {
    const file = this.authorityFile
    const keyFile = join(this.path, 'ca.key')
    if (!existsSync(file)) {
      if (!existsSync(keyFile)) return undefined
      throw new CommandError(`${keyFile} exists, but ${file} does not: restore it, or start with an empty directory`)
    }
    if (!existsSync(keyFile)) {
      throw new CommandError(`${keyFile} does not exist: the key of ${file} is needed there to create certificates`)
    }

    const certificate = withFileErrors(file, () => new X509Certificate(readFileSync(file)))
    const key = withFileErrors(keyFile, () => createPrivateKey(readFileSync(keyFile)))
    if (!certificate.ca) throw new CommandError(`${file} is not a CA certificate`)
    if (!certificate.checkPrivateKey(key)) throw new CommandError(`${keyFile} is not the key of ${file}`)

    // New certificates name their issuer as "O=Synod, CN=…" and are signed with ECDSA, so the CA must be of that form.
    const isFromSynod =
      certificate.subject === `O=Synod\nCN=${commonNameOf(certificate.subject)}` && key.asymmetricKeyType === 'ec'
    if (!isFromSynod) {
      throw new CommandError(
        `${file} was not created by this command, which cannot sign with other CAs: use that CA's own tools. ` +
          'docs/operate/tls.md lists what the certificates must contain',
      )
    }

    if (new Date(certificate.validTo) <= new Date()) {
      throw new CommandError(
        `${file}: the CA has expired (${certificate.validTo}): create a new one in another directory`,
      )
    }

    return { certificate, key }
  }

  writeAuthority(issued: Issued): void {
    this.writePair(this.path, 'ca', issued)
  }

  /**
   * Writes the certificates of one member or client, their keys, and a copy of the CA certificate. The property
   * names in `certificates` are file names without the extension: `peer` is written to peer.crt and peer.key.
   */
  writeFor(kind: Kind, name: string, certificates: Readonly<Record<string, Issued>>): void {
    const directory = this.place(kind, name)
    for (const [baseName, issued] of Object.entries(certificates)) this.writePair(directory, baseName, issued)

    const authority = withFileErrors(this.authorityFile, () => readFileSync(this.authorityFile, 'utf8'))
    replaceFile(join(directory, 'ca.crt'), authority, 0o644)
  }

  /** Writes any other file into the directory of a member or client. */
  writeFile(kind: Kind, name: string, fileName: string, text: string, mode: number): void {
    replaceFile(join(this.place(kind, name), fileName), text, mode)
  }

  /**
   * Writes a certificate and its key. The key goes first: a running member reloads both files when it sees the
   * certificate change, and must then find the matching key.
   */
  private writePair(directory: string, baseName: string, { certificate, key }: Issued): void {
    withFileErrors(directory, () => mkdirSync(directory, { recursive: true, mode: 0o700 }))
    replaceFile(join(directory, `${baseName}.key`), key, 0o600)
    replaceFile(join(directory, `${baseName}.crt`), certificate, 0o644)
  }

  /** Whether other users can list the directory. Even then, the keys are protected by their own file modes. */
  get isOpen(): boolean {
    return existsSync(this.path) && isOpenToOthers(statSync(this.path))
  }
}

/** Replaces a file atomically. */
function replaceFile(file: string, text: string, mode: number): void {
  withFileErrors(file, () => {
    const temporary = `${file}.new`
    writeFileSync(temporary, text, { mode })
    // The mode above is not enough: the umask may have reduced it, and a leftover file keeps its old mode.
    chmodSync(temporary, mode)
    renameSync(temporary, file)
  })
}

/** Turns any error into a `CommandError` that names the file. */
function withFileErrors<Result>(file: string, use: () => Result): Result {
  try {
    return use()
  } catch (error) {
    throw new CommandError(`${file}: ${messageOf(error)}`)
  }
}
