import { recognizeInAllCopies } from '../../core/index.ts'
import type { Handlers } from '../declared/handlers.ts'
import { standaloneRules } from '../log/levels.ts'
import type { Machine } from '../contract/machine.ts'
import { PlainStorage, type Definition } from './plain-storage.ts'
import type { StorageMachine, StorageOptions } from '../contract/storage.ts'

// The simplest kind of machine is a _plain_ one, whose `apply` returns a new immutable state. This file adapts it to
// `StorageMachine`, the interface through which a member opens every kind of machine.
//
// Version 0 is a machine that declares no version. Later versions are defined with `versioned`.

/** The name under which stored data identifies the state of a plain machine. */
export const plainKind = 'plain'

/** The versions of a machine whose state is an immutable value, oldest first. */
export class PlainMachine implements StorageMachine<unknown, unknown, unknown, unknown> {
  static {
    recognizeInAllCopies(this, 'PlainMachine')
  }

  readonly definitions: readonly Definition[]
  readonly versions: readonly number[]
  /** The named commands and queries of the newest version, if it declares those instead of `apply`. */
  readonly handlers: Handlers | undefined

  constructor(definitions: readonly Definition[], handlers?: Handlers) {
    this.handlers = handlers
    this.definitions = definitions
    this.versions = definitions.map(({ version }) => version)
  }

  /** The source text of a version, from which a member notices that its code has changed since its last start. */
  sourceOf(version: number): string {
    return this.definitions.find((definition) => definition.version === version)?.source ?? ''
  }

  /** The source text of the migration to a version. The cluster does not switch while voters have different texts. */
  migrationOf(version: number): string | undefined {
    return version === 0 ? undefined : this.definitions.find((definition) => definition.version === version)?.migration
  }

  kindOf(): string {
    return plainKind
  }

  /** Creates the storage that holds one member's state. Outside a cluster, `standaloneRules` apply. */
  open({ checksum, rules = standaloneRules }: StorageOptions): PlainStorage {
    return new PlainStorage(this.definitions, checksum, rules)
  }
}

/** Any kind of machine that `replicate` accepts. */
export type AnyMachine<State, Command, Result, Piece = unknown, Effect = never> =
  | Machine<State, Command, Result, Piece>
  | StorageMachine<State, Command, Result, Effect>

/** Wraps a `Machine`, which is recognized by its `initial` method, as version 0. Returns any other kind as it is. */
export function storageMachineOf(
  machine: AnyMachine<unknown, never, unknown, unknown, unknown>,
): StorageMachine<unknown, unknown, unknown, unknown> {
  return 'initial' in machine ? new PlainMachine([definitionOf(machine, 0)]) : machine
}

/** Describes a machine as one version. Its methods are bound, since it may be an instance of a class. */
export function definitionOf(
  machine: Omit<Definition, 'version' | 'source' | 'migration'>,
  version: number,
): Definition {
  const apply = machine.apply.bind(machine)
  return {
    version,
    source: sourceText(machine),
    migration: migrationText(machine),
    initial: machine.initial.bind(machine),
    // The `apply` of version 0 takes no context, so it gets exactly two arguments. The types require three, which
    // `Reflect.apply` avoids.
    apply: version === 0 ? (state, command) => Reflect.apply(apply, undefined, [state, command]) : apply,
    ...(machine.migrate && { migrate: machine.migrate.bind(machine) }),
    ...(machine.snapshot && { snapshot: machine.snapshot.bind(machine) }),
    ...(machine.restore && { restore: machine.restore.bind(machine) }),
  }
}

/** Returns the text of a definition's `apply` and `migrate`. */
export function sourceText({ apply, migrate }: { readonly apply: unknown; readonly migrate?: unknown }): string {
  return `${String(apply)}\n${String(migrate)}`
}

/** Returns the text of a definition's `migrate`, whatever its indentation and line endings. */
export function migrationText({ migrate }: { readonly migrate?: unknown }): string {
  return String(migrate).replaceAll(/\s+/g, ' ')
}
