// With this module preloaded, any release of `synod` prints the names on its command line instead of running a command.
import { EventEmitter } from 'node:events'
import type { Command } from 'commander'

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

function printNames(this: Command): Promise<Command> {
  console.log(JSON.stringify(namesOf(this, '')))
  return Promise.resolve(this)
}

// A bundle starts much faster than the source, but has its own copy of Commander. That copy shows itself here,
// because a command is an event emitter that listens for each of its options.
EventEmitter.prototype.on = function on(this: EventEmitter, ...given: Parameters<EventEmitter['on']>): EventEmitter {
  if ('parseAsync' in this) Object.assign(Object.getPrototypeOf(this) as object, { parseAsync: printNames })
  return EventEmitter.prototype.addListener.apply(this, given)
}
