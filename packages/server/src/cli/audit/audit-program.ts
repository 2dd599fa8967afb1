import type { Command } from 'commander'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import type { AuditOptions } from './audit.ts'

/** Adds `synod audit`. Its code is loaded only when it runs. */
export function addAudit(program: Command, done: Done): void {
  addCommand(program, 'audit', 'Identify Byzantine members of a cluster with --engine pbft, with proof.', [
    {
      flag: '--signers-file',
      argument: 'file',
      description: 'file with the public keys of all members; not needed for directories created by cluster dev',
      environment: false,
    },
    { flag: '--json', description: 'print one JSON object, with the signatures', environment: false },
  ])
    .argument('<directory...>', 'data directories of stopped members, or copies of them')
    .addHelpText(
      'after',
      `
Reports each member that has signed two contradictory messages. If honest
members have decided differently, their journals expose more faulty members than
the cluster tolerates. An honest member is never reported.

Exit codes: 0 no faulty member was found, 1 at least one was found, 2 a
directory cannot be read, or the keys are missing or belong to another cluster.

Examples:
  synod audit pbft-data/m1 pbft-data/m2
  synod audit --signers-file certificates/members/a/signers data/a data/b`,
    )
    .action(async (directories: string[], options: AuditOptions) =>
      done(await (await import('./audit.ts')).audit(directories, options)),
    )
}
