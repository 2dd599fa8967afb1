import { workerData } from 'node:worker_threads'
import { findProtocol } from './protocols.ts'
import { serve } from './serve.ts'
import type { ThreadData } from './tasks.ts'

// A thread of a campaign.
const data = workerData as ThreadData
if (data.protocol === 'server') void import('./serve-server.ts').then(({ serveServer }) => serveServer(data.beats))
else void findProtocol(data.protocol).then((protocol) => serve(protocol, data))
