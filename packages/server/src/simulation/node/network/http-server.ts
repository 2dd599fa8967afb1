import http from 'node:http'
import type { Process } from '../../os/process.ts'
import { hiddenField } from '../hidden-field.ts'
import { freeParsersAtExit } from './http-parsers.ts'
import { redirectMethod } from '../redirect.ts'

// `redirectMethod` replaces a method of Node.js for calls from a simulated process. The replacement gets that
// `process`, the method's receiver (`self`) and the `original` method, followed by the call's arguments. `hiddenField`
// reads a field that Node.js keeps under a private symbol.

/**
 * In a simulated process, `http.Server` runs Node.js's own code on simulated sockets. A few parts of that code depend
 * on the real clock or on memory addresses, so a run could not be replayed. This function replaces those parts.
 */
export function redirectHttpServer(): void {
  patchServersAndConnections()
  simulateDateHeader()
}

/** Patches each server when it starts to listen, and each connection when it arrives. */
function patchServersAndConnections(): void {
  redirectMethod(http.Server.prototype, 'emit', ({ process, self, original }, event: string, ...values: object[]) => {
    // A simulated process that is killed never closes its connections, so their native HTTP parsers would leak.
    const [socket] = values
    if (event === 'connection' && socket !== undefined) freeParsersAtExit(process, socket)

    try {
      return original(event, ...values)
    } finally {
      // Node.js's own `listening` listener creates what these two calls patch, so they must run after `original`.
      if (event === 'listening') {
        stopTimeoutChecks(self)
        listConnectionsInOpeningOrder(process, self)
      }
    }
  })
}

/**
 * Node.js caches the text of the Date header, and refreshes it with a real timer. To bypass that cache, we let Node.js
 * format the headers without a date, and then append the simulated one.
 */
function simulateDateHeader(): void {
  // `_storeHeader` formats all headers into the string `_header`, which ends with a blank line.
  redirectMethod(http.OutgoingMessage.prototype, '_storeHeader', ({ self, original }, ...values) => {
    const { sendDate } = self
    self.sendDate = false
    original(...values)
    self.sendDate = sendDate

    const header = Reflect.get(self, '_header') as string
    if (!sendDate || /^date:/im.test(header)) return

    const withoutBlankLine = header.slice(0, -2)
    Reflect.set(self, '_header', `${withoutBlankLine}Date: ${new Date().toUTCString()}\r\n\r\n`)
  })
}

/** Stops the timer with which Node.js would enforce `headersTimeout` and `requestTimeout` by the real clock. */
function stopTimeoutChecks(server: http.Server): void {
  clearInterval(hiddenField(server, 'http.server.connectionsCheckingInterval') as NodeJS.Timeout)
}

/** Node.js's native list of a server's connections. Each method returns the HTTP parsers of some of them. */
type Connections = Record<'all' | 'idle', () => { readonly socket: unknown }[]>

/**
 * `server.close` destroys the connections in the order of the native list, which is sorted by memory address and so
 * differs from run to run. This makes the list return them in the order in which they were opened.
 */
function listConnectionsInOpeningOrder(process: Process, server: http.Server): void {
  const connections = hiddenField(server, 'http.server.connections') as Connections
  const nativeMethods = Object.getPrototypeOf(connections) as Connections

  for (const name of ['all', 'idle'] as const) {
    connections[name] = () => {
      const parsers = nativeMethods[name].call(connections)
      // A process that has ended has no handles left to sort by.
      if (!process.isAlive) return parsers

      // Every simulated socket is in `process.handles`, a set that keeps the order of insertion.
      const parserBySocket = new Map(parsers.map((parser) => [parser.socket, parser]))
      return [...process.handles].flatMap((handle) => parserBySocket.get(handle) ?? [])
    }
  }
}
