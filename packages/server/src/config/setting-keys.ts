import { isAlias, isMap } from 'yaml'
import type { Document, Node, YAMLMap } from 'yaml'
import { isNothing, keyTextOf, offsetOf } from './setting-values.ts'

// Finds the flag that each key of a configuration file stands for. A key at the top level is simply a flag's name. But
// etcd's files also have sections, and there the flag depends on the section:
//
//   section                     key          flag
//   client-transport-security   cert-file    --cert-file
//   client-transport-security   allowed-cn   --client-cert-allowed-cn
//   peer-transport-security     cert-file    --peer-cert-file
//   peer-transport-security     allowed-cn   --peer-cert-allowed-cn
//   socket-options              reuse-port   --socket-reuse-port
//   discovery-config            token        --discovery-token

/** A key in the file that is meant to set a flag. */
export interface SettingKey {
  /** The name of that flag without the dashes, such as `peer-cert-file`. */
  readonly flagName: string
  /** How error messages refer to the key, such as `peer-transport-security.cert-file`. */
  readonly label: string
  /** Where the key begins in the file's text. */
  readonly offset: number
}

/** The value that follows a key, if it has one. */
export type ValueNode = Node | null | undefined

interface Visitor {
  readonly onSetting: (key: SettingKey, value: ValueNode) => void
  /** Reports a malformed section, or a key that does not belong in its section. */
  readonly onFault: (offset: number, problem: string) => void
}

/** For each TLS section, converts a key to the name of its flag. */
const tlsSections: Readonly<Record<string, (key: string) => string>> = {
  'client-transport-security': (key) => (key.startsWith('allowed-') ? `client-cert-${key}` : key),
  'peer-transport-security': (key) => (key.startsWith('allowed-') ? `peer-cert-${key}` : `peer-${key}`),
}

/** Passes each setting in `topLevel` and in its sections to the visitor, in the order of the file. */
export function visitSettings(document: Document, topLevel: YAMLMap, visitor: Visitor): void {
  for (const item of topLevel.items) {
    const offset = offsetOf(item.key)
    const key = keyTextOf(item.key)
    const node = resolveAlias(document, item.value)

    if (Object.hasOwn(tlsSections, key)) visitTlsSection(document, key, node, offset, visitor)
    else if (key === 'socket-options') visitSocketOptions(node, offset, visitor)
    else if (key === 'discovery-config') visitDiscovery(node, visitor)
    else visitor.onSetting({ flagName: key, label: key, offset }, node)
  }
}

/** If the value is a YAML alias (`*name`), returns the node that it refers to. */
function resolveAlias(document: Document, value: unknown): ValueNode {
  return isAlias(value) ? value.resolve(document) : (value as Node | null)
}

function visitTlsSection(document: Document, section: string, node: ValueNode, offset: number, visitor: Visitor): void {
  if (isNothing(node)) return
  if (!isMap(node)) {
    visitor.onFault(offset, `${section}: expected one setting per line, such as cert-file: server.crt`)
    return
  }

  for (const item of node.items) {
    const key = keyTextOf(item.key)
    const label = `${section}.${key}`
    if (isTlsKey(key)) {
      const flagName = tlsSections[section]?.(key) ?? key
      visitor.onSetting({ flagName, label, offset: offsetOf(item.key) }, resolveAlias(document, item.value))
    } else {
      const expected = 'cert-file, key-file, trusted-ca-file or client-cert-auth'
      visitor.onFault(offsetOf(item.key), `${label} is unknown: expected ${expected}`)
    }
  }
}

/** Whether a TLS section may contain this key. The keys of other settings, such as `name`, are errors there. */
function isTlsKey(key: string): boolean {
  return /cert|key-file|trusted-ca-file|auto-tls|crl-file|skip-client-san/.test(key) || key.startsWith('allowed-')
}

function visitSocketOptions(node: ValueNode, offset: number, visitor: Visitor): void {
  if (isNothing(node)) return
  if (!isMap<Node, Node | null>(node)) {
    visitor.onFault(offset, 'socket-options: expected one setting per line, such as reuse-port: true')
    return
  }

  for (const item of node.items) {
    const key = String(item.key)
    const label = `socket-options.${key}`
    visitor.onSetting({ flagName: `socket-${key}`, label, offset: offsetOf(item.key) }, item.value)
  }
}

/**
 * Searches the section `discovery-config`, at any depth, for the two keys that turn discovery on: `token` and
 * `endpoints`. The other keys are skipped: without those two, they have no effect in etcd either.
 */
function visitDiscovery(node: ValueNode, visitor: Visitor): void {
  if (!isMap<Node, Node | null>(node)) return

  for (const item of node.items) {
    const key = String(item.key)
    if (key === 'token' || key === 'endpoints') {
      const label = `discovery-config.${key}`
      visitor.onSetting({ flagName: `discovery-${key}`, label, offset: offsetOf(item.key) }, item.value)
    } else {
      visitDiscovery(item.value, visitor)
    }
  }
}
