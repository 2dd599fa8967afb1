import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { asArgument, certificateFlags, signingFlags } from '../../config/certificate-flags.ts'
import { exportCommand, quoted } from '../../base/shell.ts'

/** The certificates of the local cluster that `synod cluster dev` runs. Its members are named m1, m2 and so on. */
export interface DevCertificates {
  /** The TLS flags with which this member is started. */
  flagsOf(member: string): string[]
  /** The flags for the member's signing keys. Only the PBFT engine needs them, because its members sign messages. */
  signingFlagsOf(member: string): string[]
  /** The paths of the client's TLS files, by the name of their flag. */
  readonly client: Readonly<Record<'cacert' | 'cert' | 'key', string>>
  /** The flags that name the client's files, to be appended to a printed command. The text begins with a space. */
  readonly clientFlags: string
  /** An alternative to `clientFlags`: shell commands that name the same files in SYNOD_* environment variables. */
  readonly exports: readonly string[]
}

/** Returns the certificates in the data directory, and creates missing ones. */
export async function devCertificates(dataDir: string, nodes: number): Promise<DevCertificates> {
  const directory = join(dataDir, 'certificates')
  const names = Array.from({ length: nodes }, (_, i) => `m${i + 1}`)
  const missing = names.filter((name) => !existsSync(join(directory, 'members', name)))
  if (missing.length > 0) {
    const { createCertificates } = await import('../../tls/certificates/create.ts')
    const members = new Map(missing.map((name) => [name, ['127.0.0.1', 'localhost']]))
    // No client has to be listed: in a new directory, this always issues a certificate for one named "client".
    createCertificates({ directory, members, clients: [], days: 365, authorityDays: 3650, renew: false })
  }

  const clientFolder = join(directory, 'clients', 'client')
  const client = {
    cacert: join(clientFolder, 'ca.crt'),
    cert: join(clientFolder, 'client.crt'),
    key: join(clientFolder, 'client.key'),
  }
  return {
    flagsOf: (member) => certificateFlags(join(directory, 'members', member)).map(asArgument),
    signingFlagsOf: (member) => signingFlags(join(directory, 'members', member)).map(asArgument),
    client,
    clientFlags: ` --cacert ${quoted(client.cacert)} --cert ${quoted(client.cert)} --key ${quoted(client.key)}`,
    exports: Object.entries(client).map(([name, file]) => exportCommand(`SYNOD_${name.toUpperCase()}`, file)),
  }
}
