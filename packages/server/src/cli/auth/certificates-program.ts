import type { Command } from 'commander'
import type { CreateOptions } from './certificates-commands.ts'
import { addSettings, integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'

// A CA lasts ten years, because replacing it needs care. Other certificates last one year, because a scheduled job can
// renew them.
const defaultAuthorityDays = 3650
const defaultDays = 365
const daysMax = 36_500

/** `fallback` is a flag's default value. `environment: false` means that no SYNOD_* variable can set the flag. */
const createSettings: readonly Setting[] = [
  {
    flag: '--directory',
    argument: 'directory',
    description: 'Directory for the CA and the certificates',
    required: true,
    environment: false,
  },
  {
    flag: '--members',
    argument: 'list',
    description: 'Members and their host names or addresses, such as a=10.0.0.1,b=10.0.0.2,b=b.example',
    environment: false,
  },
  {
    flag: '--client',
    argument: 'names',
    description: 'Comma-separated names for client certificates (default: "client" if the CA is new)',
    environment: false,
  },
  {
    flag: '--days',
    argument: 'count',
    fallback: defaultDays,
    parse: integerIn(1, daysMax),
    description: 'Days for which the certificates are valid',
    environment: false,
  },
  {
    flag: '--authority-days',
    argument: 'count',
    fallback: defaultAuthorityDays,
    parse: integerIn(1, daysMax),
    description: 'Days for which a new CA is valid',
    environment: false,
  },
  {
    flag: '--renew',
    description:
      'Replace existing certificates with new ones from the same CA: the named ones, or all if none are named',
    environment: false,
  },
  { flag: '--json', description: 'Print JSON', environment: false },
]

/**
 * Adds `synod certificates`. The commands' code is loaded only when they run, and they report their exit code to
 * `done`.
 */
export function addCertificates(program: Command, done: (exitCode: number) => void): void {
  const certificates = program
    .command('certificates')
    .description('Create and inspect TLS certificates.')
    .exitOverride()

  addSettings(certificates.command('create'), createSettings)
    .description('Create a CA and certificates for members and clients.')
    .exitOverride()
    .addHelpText(
      'after',
      `
Uses the certificate authority (CA) in the directory, or creates one. Keys are
ECDSA P-256, in files with mode 0600. For --engine pbft, each member also gets
an Ed25519 key (signing.key) and the list of all public keys (signers).

Examples:
  synod certificates create --directory certificates \\
    --members a=10.0.0.1,b=10.0.0.2,c=10.0.0.3
  synod certificates create --directory certificates --members d=10.0.0.4
  synod certificates create --directory certificates --client backup
  synod certificates create --directory certificates --renew`,
    )
    .action(async (options: CreateOptions) =>
      done(await (await import('./certificates-commands.ts')).createCommand(options)),
    )

  addSettings(certificates.command('show'), [{ flag: '--json', description: 'Print JSON', environment: false }])
    .description('Show the subject and validity of certificates. Exits with 1 if one is not currently valid.')
    .argument('<file...>')
    .exitOverride()
    .addHelpText('after', '\nExample:\n  synod certificates show certificates/ca.crt certificates/members/*/*.crt')
    .action(async (files: string[], options: { readonly json?: boolean }) =>
      done(await (await import('./certificates-show.ts')).showCommand(files, options)),
    )
}
