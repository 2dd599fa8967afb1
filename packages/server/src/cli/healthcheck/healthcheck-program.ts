import type { Command } from 'commander'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import { clientSettings } from '../client-settings.ts'
import type { ClientOptions } from '../client.ts'

const help = `
If synod replicate serve runs in this container, it requests /livez at the
address in that process's --http-listen or SYNOD_HTTP_LISTEN. Otherwise it runs
synod status. Either way, it exits with 0 if the member responds, even without
a quorum, so that no member is restarted because others are down.

Example:
  synod healthcheck --command-timeout 4s`

/** Adds the command that the container image runs as its health check. */
export function addHealthcheck(program: Command, done: Done): void {
  addCommand(program, 'healthcheck', 'Check that the member in this container responds.', clientSettings)
    .addHelpText('after', help)
    .action(async (options: ClientOptions) => done(await (await import('./healthcheck.ts')).healthcheck(options)))
}
