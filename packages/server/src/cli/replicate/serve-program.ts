import type { Command } from 'commander'
import { loggingSettings } from '../../config/log-settings.ts'
import type { Setting } from '../../config/options.ts'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import { optionSettings, type ServeFlags } from './serve-flags.ts'

const otherSettings: readonly Setting[] = [
  {
    flag: '--options',
    argument: 'file',
    description: 'JSON file with any options of createClient(), or a module that exports them. Flags override it',
    environment: false,
  },
  ...loggingSettings.filter(({ flag }) => flag === '--log-level' || flag === '--log-format'),
  { flag: '--secret', argument: 'secret', description: 'Always refused', environment: false, hidden: true },
  { flag: '--http-token', argument: 'token', description: 'Always refused', environment: false, hidden: true },
]

const help = `
It prints the URL once the database is ready. Give that to a libSQL client.
GET /health says whether the member is ready, GET /livez that it responds,
and GET /metrics has its metrics. Under systemd, it reports when it is ready.
At SIGTERM or Ctrl-C, it lets open transactions end, and hands over leadership.

Examples:
  synod replicate serve --data ./data
  export SYNOD_SECRET=... SYNOD_HTTP_TOKEN=...    # each: openssl rand -hex 32
  synod replicate serve --data /var/lib/shop --node a \\
    --members a=db1:7001,b=db2:7001,c=db3:7001 \\
    --http-listen 0.0.0.0:8080 --http-cert db.crt --http-key db.key`

export function addServeCommand(group: Command, done: Done): void {
  const description = "Run a member of a SQLite database, and serve it to libSQL's clients at a URL."

  addCommand(group, 'serve', description, [...optionSettings, ...otherSettings])
    .addHelpText('after', help)
    .action(async (flags: ServeFlags, command: Command) => {
      const isFromVariable = (name: string): boolean => command.getOptionValueSource(name) === 'env'
      done(await (await import('./serve-command.ts')).serve(flags, isFromVariable))
    })
}
