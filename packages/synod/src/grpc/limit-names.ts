/**
 * Every limit that a connection or a call can reach, by the name under which it is counted. Each call is one HTTP/2
 * stream. A call that "fails" here gets gRPC's status RESOURCE_EXHAUSTED.
 */
export const limitNames = [
  /** A connection was refused because the server has too many. */
  'connections',
  /** A connection was refused because the server has too many from the same address. */
  'connections_per_address',
  /** A call was refused because its connection has the advertised maximum of open calls. */
  'streams',
  /** A call failed because the open calls use too much memory, or are too many for it to be served in time. */
  'open_calls',
  /** A call failed because its header list is too large. */
  'header_list',
  /** A connection was closed because a header block is too long to decode, or has too many frames. */
  'header_block',
  /** A connection was closed because a frame exceeds the advertised size. */
  'frame_size',
  /** A call failed because its message is too large. */
  'message_size',
  /** A connection was closed because it reset too many streams per second. */
  'resets',
  /** A connection was closed because it sent too many PING frames per second. */
  'pings',
  /** A connection was closed because it sent too many SETTINGS frames per second. */
  'settings',
  /** A connection was closed because it sent too many empty frames per second. */
  'empty_frames',
  /** A connection was closed because it sent too many other control frames per second. */
  'control_frames',
  /** A call failed because too many request bytes are incomplete or waiting for a handler. */
  'partial_requests',
  /** A connection's calls had to wait until clients read earlier responses, or earlier requests were handled. */
  'unsent_answers',
  /** A call or connection was ended because its client left responses unread and other calls needed the memory. */
  'unread_answers',
  /** A connection was closed because the client did not finish its handshake in time. */
  'handshake_timeout',
  /** A connection was closed because the client did not finish a header block in time. */
  'header_timeout',
  /** A connection was closed because it had no call for too long. */
  'idle_timeout',
  /** A connection was closed because the client did not acknowledge a PING. */
  'keepalive_timeout',
  /** A connection was closed because the client accepted no bytes for too long. */
  'stall_timeout',
] as const

export type LimitName = (typeof limitNames)[number]
