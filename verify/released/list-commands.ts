// With this module preloaded, any release of `synod` prints the names on its command line instead of running a command.
import { Command } from 'commander'

function namesOf(command: Command, parent: string): string[] {
  const options = command.options.flatMap(({ long, short, envVar }) => [long, short, envVar].filter(Boolean))
  return [command.name(), ...command.aliases()].flatMap((name) => {
    const path = parent + name
    const below = command.commands.flatMap((subcommand) => namesOf(subcommand, `${path} `))
    return [path].concat(
      options.map((option) => `${path} ${option}`),
      below,
    )
  })
}

Command.prototype.parseAsync = function parseAsync(this: Command): Promise<Command> {
  console.log(JSON.stringify(namesOf(this, '')))
  return Promise.resolve(this)
}
