openapi: 3.0.3
info:
  title: VorDB HTTP API
  version: 0.2.0
  description: |
    Any node accepts requests for any key. Request bodies are JSON objects, and unknown fields are rejected, as are
    unknown query parameters of key, bucket and POST routes.
    Responses may gain fields in later versions. The reference in docs/reference/http-api.md has details.
  license: { name: MIT }
servers:
  - url: /
security:
  - basic: []
  - {}

paths:
  /kv/{key}:
    parameters:
      - $ref: "#/components/parameters/key"
    get:
      operationId: getRegister
      tags: [registers]
      summary: Read a register
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/context"
      responses:
        "200": { $ref: "#/components/responses/Register" }
        "404": { $ref: "#/components/responses/NotFound" }
        default: { $ref: "#/components/responses/Error" }
    put:
      operationId: putRegister
      tags: [registers]
      summary: Write a register
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Value" }
      responses:
        "200": { $ref: "#/components/responses/Written" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteRegister
      tags: [registers]
      summary: Delete a register
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
      responses:
        "200": { $ref: "#/components/responses/Deleted" }
        default: { $ref: "#/components/responses/Error" }
  /set/{key}:
    parameters:
      - $ref: "#/components/parameters/key"
    get:
      operationId: getSet
      tags: [sets]
      summary: Read a set, or one page of it
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/elementLimit"
        - $ref: "#/components/parameters/afterElement"
      responses:
        "200": { $ref: "#/components/responses/Set" }
        "404": { $ref: "#/components/responses/NotFound" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteSet
      tags: [sets]
      summary: Delete a set
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
      responses:
        "200": { $ref: "#/components/responses/Deleted" }
        default: { $ref: "#/components/responses/Error" }
  /set/{key}/add:
    parameters:
      - $ref: "#/components/parameters/key"
    post:
      operationId: addElements
      tags: [sets]
      summary: Add elements to a set
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Elements" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /set/{key}/remove:
    parameters:
      - $ref: "#/components/parameters/key"
    post:
      operationId: removeElements
      tags: [sets]
      summary: Remove elements from a set
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody: { $ref: "#/components/requestBodies/Elements" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /set/{key}/contains:
    parameters:
      - $ref: "#/components/parameters/key"
    get:
      operationId: containsElement
      tags: [sets]
      summary: Test whether a set contains an element
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/element"
      responses:
        "200": { $ref: "#/components/responses/Contains" }
        default: { $ref: "#/components/responses/Error" }
  /counter/{key}:
    parameters:
      - $ref: "#/components/parameters/key"
    get:
      operationId: getCounter
      tags: [counters]
      summary: Read a counter
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/context"
      responses:
        "200": { $ref: "#/components/responses/Counter" }
        "404": { $ref: "#/components/responses/NotFound" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteCounter
      tags: [counters]
      summary: Delete a counter
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
      responses:
        "200": { $ref: "#/components/responses/Deleted" }
        default: { $ref: "#/components/responses/Error" }
  /counter/{key}/increment:
    parameters:
      - $ref: "#/components/parameters/key"
    post:
      operationId: incrementCounter
      tags: [counters]
      summary: Increment a counter
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Amount" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /counter/{key}/decrement:
    parameters:
      - $ref: "#/components/parameters/key"
    post:
      operationId: decrementCounter
      tags: [counters]
      summary: Decrement a counter
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Amount" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /bucket/{bucket}:
    parameters:
      - $ref: "#/components/parameters/bucket"
    get:
      operationId: listKeys
      tags: [keys]
      summary: List one page of the keys of a bucket, in no particular order
      parameters:
        - $ref: "#/components/parameters/keyLimit"
        - $ref: "#/components/parameters/afterKey"
      responses:
        "200": { $ref: "#/components/responses/Keys" }
        default: { $ref: "#/components/responses/Error" }
  /bucket/{bucket}/{key}:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
    get:
      operationId: getKey
      tags: [keys]
      summary: Read a key according to the type of its bucket
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/elementLimit"
        - $ref: "#/components/parameters/afterElement"
      responses:
        "200": { $ref: "#/components/responses/AnyValue" }
        "404": { $ref: "#/components/responses/NotFound" }
        default: { $ref: "#/components/responses/Error" }
    put:
      operationId: putRegisterInBucket
      tags: [keys]
      summary: Write a register
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Value" }
      responses:
        "200": { $ref: "#/components/responses/Written" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key of any type
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
      responses:
        "200": { $ref: "#/components/responses/Deleted" }
        default: { $ref: "#/components/responses/Error" }
  /bucket/{bucket}/{key}/add:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
    post:
      operationId: addElementsInBucket
      tags: [keys]
      summary: Add elements to a set
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Elements" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /bucket/{bucket}/{key}/remove:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
    post:
      operationId: removeElementsInBucket
      tags: [keys]
      summary: Remove elements from a set
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody: { $ref: "#/components/requestBodies/Elements" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /bucket/{bucket}/{key}/contains:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
    get:
      operationId: containsElementInBucket
      tags: [keys]
      summary: Test whether a set contains an element
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/element"
      responses:
        "200": { $ref: "#/components/responses/Contains" }
        default: { $ref: "#/components/responses/Error" }
  /bucket/{bucket}/{key}/increment:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
    post:
      operationId: incrementCounterInBucket
      tags: [keys]
      summary: Increment a counter
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Amount" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /bucket/{bucket}/{key}/decrement:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
    post:
      operationId: decrementCounterInBucket
      tags: [keys]
      summary: Decrement a counter
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expiresAt"
      requestBody: { $ref: "#/components/requestBodies/Amount" }
      responses:
        "200": { $ref: "#/components/responses/Updated" }
        default: { $ref: "#/components/responses/Error" }
  /buckets:
    get:
      operationId: listBuckets
      tags: [buckets]
      summary: List the buckets that are visible to the user
      responses:
        "200": { $ref: "#/components/responses/Buckets" }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: createBucket
      tags: [buckets]
      summary: Create a bucket
      requestBody: { $ref: "#/components/requestBodies/NewBucket" }
      responses:
        "201": { $ref: "#/components/responses/BucketCreated" }
        default: { $ref: "#/components/responses/Error" }
  /buckets/{bucket}:
    parameters:
      - $ref: "#/components/parameters/bucket"
    get:
      operationId: getBucket
      tags: [buckets]
      summary: Read the settings of a bucket
      responses:
        "200": { $ref: "#/components/responses/Bucket" }
        default: { $ref: "#/components/responses/Error" }
    patch:
      operationId: updateBucket
      tags: [buckets]
      summary: Change the consistency level, the quorums or the TTL of a bucket
      requestBody: { $ref: "#/components/requestBodies/BucketUpdate" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteBucket
      tags: [buckets]
      summary: Delete a bucket and its keys
      responses:
        "200": { $ref: "#/components/responses/BucketDeleted" }
        default: { $ref: "#/components/responses/Error" }
  /healthz:
    get:
      operationId: getLiveness
      tags: [monitoring]
      summary: Check that the process responds
      security: []
      responses:
        "200": { $ref: "#/components/responses/Alive" }
        default: { $ref: "#/components/responses/Error" }
  /readyz:
    get:
      operationId: getReadiness
      tags: [monitoring]
      summary: Check that the node serves requests
      security: []
      parameters:
        - name: max_lag_seconds
          in: query
          description: Also fail if the node is further behind two reachable sites, or behind the only other site while that site keeps up.
          schema: { type: integer, minimum: 0 }
        - name: draining_status
          in: query
          description: The status with which a draining node responds.
          schema: { type: integer, enum: [404, 503], default: 503 }
      responses:
        "200": { $ref: "#/components/responses/Readiness" }
        "404": { $ref: "#/components/responses/Readiness" }
        "503": { $ref: "#/components/responses/Readiness" }
        default: { $ref: "#/components/responses/Error" }
  /status:
    get:
      operationId: getStatus
      tags: [monitoring]
      summary: Read the status of the node
      responses:
        "200": { $ref: "#/components/responses/Status" }
        default: { $ref: "#/components/responses/Error" }
  /metrics:
    get:
      operationId: getMetrics
      tags: [monitoring]
      summary: Read the Prometheus metrics
      responses:
        "200": { $ref: "#/components/responses/Metrics" }
        default: { $ref: "#/components/responses/Error" }
  /console:
    get:
      operationId: getConsole
      tags: [monitoring]
      summary: Open the web console
      responses:
        "200": { $ref: "#/components/responses/Console" }
        default: { $ref: "#/components/responses/Error" }
  /openapi.yaml:
    get:
      operationId: getOpenApi
      tags: [monitoring]
      summary: Read this document
      responses:
        "200": { $ref: "#/components/responses/OpenApi" }
        default: { $ref: "#/components/responses/Error" }
  /admin/health:
    get:
      operationId: getHealth
      tags: [cluster]
      summary: Check the health of all members
      responses:
        "200": { $ref: "#/components/responses/Health" }
        default: { $ref: "#/components/responses/Error" }
  /admin/members:
    get:
      operationId: getMembers
      tags: [cluster]
      summary: List the members
      responses:
        "200": { $ref: "#/components/responses/Members" }
        default: { $ref: "#/components/responses/Error" }
  /admin/ring:
    get:
      operationId: getRing
      tags: [cluster]
      summary: List the owners of each partition
      responses:
        "200": { $ref: "#/components/responses/Ring" }
        default: { $ref: "#/components/responses/Error" }
  /admin/handoff:
    get:
      operationId: getHandoff
      tags: [cluster]
      summary: Read the progress of partition transfers
      responses:
        "200": { $ref: "#/components/responses/Handoff" }
        default: { $ref: "#/components/responses/Error" }
  /admin/repair:
    get:
      operationId: getRepair
      tags: [cluster]
      summary: Read the replication and scrub statistics of the node
      responses:
        "200": { $ref: "#/components/responses/Repair" }
        default: { $ref: "#/components/responses/Error" }
  /admin/plan:
    post:
      operationId: planChange
      tags: [cluster]
      summary: Preview a membership change
      requestBody: { $ref: "#/components/requestBodies/Plan" }
      responses:
        "200": { $ref: "#/components/responses/Plan" }
        default: { $ref: "#/components/responses/Error" }
  /admin/join:
    post:
      operationId: joinCluster
      tags: [cluster]
      summary: Join this node, which must be empty, to a cluster
      requestBody: { $ref: "#/components/requestBodies/Join" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/leave:
    post:
      operationId: leaveCluster
      tags: [cluster]
      summary: Hand off the data of a member and remove it
      requestBody: { $ref: "#/components/requestBodies/Leave" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/down:
    post:
      operationId: markMemberDown
      tags: [cluster]
      summary: Mark a member as down
      requestBody: { $ref: "#/components/requestBodies/Member" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/remove:
    post:
      operationId: removeMember
      tags: [cluster]
      summary: Remove a member whose disk is lost
      requestBody: { $ref: "#/components/requestBodies/Member" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/replace:
    post:
      operationId: replaceMember
      tags: [cluster]
      summary: Remove a member whose disk is lost, if others can take over its replicas
      requestBody: { $ref: "#/components/requestBodies/Member" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/force:
    post:
      operationId: forceCluster
      tags: [cluster]
      summary: Turn the survivors into a new cluster, losing the data of the others
      requestBody: { $ref: "#/components/requestBodies/Force" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/full-sync:
    post:
      operationId: startScrub
      tags: [cluster]
      summary: Start anti-entropy and a scrub of the partitions of this node
      requestBody: { $ref: "#/components/requestBodies/Scrub" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/scrub:
    get:
      operationId: getScrub
      tags: [cluster]
      summary: Read when the partitions of this node were verified, and the differences
      responses:
        "200": { $ref: "#/components/responses/Scrub" }
        default: { $ref: "#/components/responses/Error" }
  /admin/usage:
    get:
      operationId: getUsage
      tags: [cluster]
      summary: Estimate the key counts and sizes of all buckets and nodes
      responses:
        "200": { $ref: "#/components/responses/Usage" }
        default: { $ref: "#/components/responses/Error" }
  /admin/slowlog:
    get:
      operationId: getSlowLog
      tags: [cluster]
      summary: List the latest slow requests of all nodes
      responses:
        "200": { $ref: "#/components/responses/SlowLog" }
        default: { $ref: "#/components/responses/Error" }
  /admin/reset-slowlog:
    post:
      operationId: resetSlowLog
      tags: [cluster]
      summary: Empty the slow log of this node
      requestBody: { $ref: "#/components/requestBodies/SlowLogReset" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/hot-keys:
    get:
      operationId: getHotKeys
      tags: [cluster]
      summary: List the most requested keys of all nodes
      responses:
        "200": { $ref: "#/components/responses/HotKeys" }
        default: { $ref: "#/components/responses/Error" }
  /admin/find-largest-keys:
    post:
      operationId: findLargestKeys
      tags: [cluster]
      summary: Start a search for the largest keys of this node
      responses:
        "200": { $ref: "#/components/responses/LargestKeys" }
        default: { $ref: "#/components/responses/Error" }
  /admin/largest-keys:
    get:
      operationId: getLargestKeys
      tags: [cluster]
      summary: Read the result of the latest search
      responses:
        "200": { $ref: "#/components/responses/LargestKeys" }
        default: { $ref: "#/components/responses/Error" }
  /admin/clients:
    get:
      operationId: getClients
      tags: [cluster]
      summary: List the client connections of this node
      responses:
        "200": { $ref: "#/components/responses/Clients" }
        default: { $ref: "#/components/responses/Error" }
  /admin/slow-clients:
    get:
      operationId: getSlowClients
      tags: [cluster]
      summary: List the slow clients of all nodes
      responses:
        "200": { $ref: "#/components/responses/Clients" }
        default: { $ref: "#/components/responses/Error" }
  /admin/close-client:
    post:
      operationId: closeClient
      tags: [cluster]
      summary: Close a client connection of this node
      requestBody: { $ref: "#/components/requestBodies/ClientId" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/drain:
    post:
      operationId: drainNode
      tags: [cluster]
      summary: Report that this node is not ready, and hand over its Redis keys
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/resume:
    post:
      operationId: resumeNode
      tags: [cluster]
      summary: Cancel draining
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/compact:
    post:
      operationId: startCompaction
      tags: [cluster]
      summary: Start a compaction of the store of this node
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/compaction:
    get:
      operationId: getCompaction
      tags: [cluster]
      summary: Read the progress of the latest compaction
      responses:
        "200": { $ref: "#/components/responses/Compaction" }
        default: { $ref: "#/components/responses/Error" }
  /admin/keep-recording:
    post:
      operationId: keepRecording
      tags: [cluster]
      summary: Set the current flight recording of this node aside
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/users:
    get:
      operationId: listUsers
      tags: [users]
      summary: List the users
      responses:
        "200": { $ref: "#/components/responses/Users" }
        default: { $ref: "#/components/responses/Error" }
  /admin/users/create:
    post:
      operationId: createUser
      tags: [users]
      summary: Create a user
      requestBody: { $ref: "#/components/requestBodies/NewUser" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/users/grant:
    post:
      operationId: grantPermissions
      tags: [users]
      summary: Add permissions to a user
      requestBody: { $ref: "#/components/requestBodies/Grants" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/users/revoke:
    post:
      operationId: revokePermissions
      tags: [users]
      summary: Remove permissions from a user
      requestBody: { $ref: "#/components/requestBodies/Grants" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/users/rotate:
    post:
      operationId: addSecret
      tags: [users]
      summary: Add a second secret to a user
      requestBody: { $ref: "#/components/requestBodies/Secret" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/users/finish-rotation:
    post:
      operationId: finishRotation
      tags: [users]
      summary: Revoke the older secret of a user
      requestBody: { $ref: "#/components/requestBodies/UserName" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }
  /admin/users/delete:
    post:
      operationId: deleteUser
      tags: [users]
      summary: Delete a user
      requestBody: { $ref: "#/components/requestBodies/UserName" }
      responses:
        "200": { $ref: "#/components/responses/Done" }
        default: { $ref: "#/components/responses/Error" }

components:
  securitySchemes:
    basic: { type: http, scheme: basic, description: Required if the node has an admin_secret_file. }

  parameters:
    bucket:
      name: bucket
      in: path
      required: true
      description: The name of the bucket, up to 64 bytes.
      schema: { type: string, minLength: 1, maxLength: 64 }
    key:
      name: key
      in: path
      required: true
      description: UTF-8, up to 1,024 bytes for a set. The encoded request line and the headers must fit in 64 KiB.
      schema: { type: string, minLength: 1 }
    w:
      name: w
      in: query
      description: Overrides the write quorum of the bucket.
      schema: { type: integer, minimum: 1, maximum: 9 }
    r:
      name: r
      in: query
      description: Overrides the read quorum of the bucket.
      schema: { type: integer, minimum: 1, maximum: 9 }
    expiresAt:
      name: expires_at
      in: query
      description: In a bucket with a TTL, the expiration time in milliseconds since the Unix epoch.
      schema: { type: integer, format: int64 }
    element:
      name: element
      in: query
      required: true
      description: The element to test for.
      schema: { type: string }
    elementLimit:
      name: limit
      in: query
      description: For sets, the page size. By default, the whole set is returned.
      schema: { type: integer, minimum: 1 }
    afterElement:
      name: after
      in: query
      description: For sets, the field next of the previous page.
      schema: { type: string }
    keyLimit:
      name: limit
      in: query
      description: The page size.
      schema: { type: integer, minimum: 1, maximum: 10000, default: 1000 }
    afterKey:
      name: after
      in: query
      description: The field next of the previous page.
      schema: { type: string }
    context:
      name: X-Vordb-Context
      in: header
      description: The causal context from an earlier response for the same key.
      schema: { type: string, maxLength: 5464 }
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: Makes a retry of this write take effect at most once.
      schema: { type: string, minLength: 1, maxLength: 64 }

  requestBodies:
    Value:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/ValueBody" } } }
    Elements:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/ElementsBody" } } }
    Amount:
      content: { application/json: { schema: { $ref: "#/components/schemas/AmountBody" } } }
    NewBucket:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/NewBucketBody" } } }
    BucketUpdate:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/BucketUpdateBody" } } }
    Scrub:
      content: { application/json: { schema: { $ref: "#/components/schemas/ScrubBody" } } }
    SlowLogReset:
      content: { application/json: { schema: { $ref: "#/components/schemas/SlowLogResetBody" } } }
    ClientId:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/ClientIdBody" } } }
    Plan:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/PlanBody" } } }
    Join:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/JoinBody" } } }
    Leave:
      content: { application/json: { schema: { $ref: "#/components/schemas/LeaveBody" } } }
    Member:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/MemberBody" } } }
    Force:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/ForceBody" } } }
    NewUser:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/NewUserBody" } } }
    Grants:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/GrantsBody" } } }
    Secret:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/SecretBody" } } }
    UserName:
      required: true
      content: { application/json: { schema: { $ref: "#/components/schemas/UserNameBody" } } }

  headers:
    context: { description: The causal context of the key., schema: { type: string } }
    expiresAt:
      description: In a bucket with a TTL, the expiration time in milliseconds since the Unix epoch.
      schema: { type: integer, format: int64 }

  responses:
    Error:
      description: The request failed. A 4xx status means that it had no effect.
      content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } }
    NotFound:
      description: The key is absent, deleted or expired, or the bucket does not exist.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
      content:
        application/json:
          schema:
            oneOf:
              - $ref: "#/components/schemas/MissingKey"
              - $ref: "#/components/schemas/Error"
    Register:
      description: The value of the register.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
        X-Vordb-Expires-At: { $ref: "#/components/headers/expiresAt" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Register" } } }
    Set:
      description: The elements, in byte order.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
        X-Vordb-Expires-At: { $ref: "#/components/headers/expiresAt" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Set" } } }
    Counter:
      description: The value of the counter.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
        X-Vordb-Expires-At: { $ref: "#/components/headers/expiresAt" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Counter" } } }
    AnyValue:
      description: The register, set or counter.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
        X-Vordb-Expires-At: { $ref: "#/components/headers/expiresAt" }
      content:
        application/json:
          schema:
            oneOf:
              - $ref: "#/components/schemas/Register"
              - $ref: "#/components/schemas/Set"
              - $ref: "#/components/schemas/Counter"
    Contains:
      description: The result, which is false if the set is absent.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Contains" } } }
    Written:
      description: The write quorum has stored the value.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Written" } } }
    Deleted:
      description: The write quorum has stored the deletion.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Deleted" } } }
    Updated:
      description: The write quorum has stored the update.
      headers:
        X-Vordb-Context: { $ref: "#/components/headers/context" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Updated" } } }
    Keys:
      description: One page of keys.
      content: { application/json: { schema: { $ref: "#/components/schemas/Keys" } } }
    Buckets:
      description: The buckets, sorted by name.
      content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Bucket" } } } }
    Bucket:
      description: The settings.
      content: { application/json: { schema: { $ref: "#/components/schemas/Bucket" } } }
    BucketCreated:
      description: The bucket was created.
      content: { application/json: { schema: { $ref: "#/components/schemas/BucketCreated" } } }
    BucketDeleted:
      description: The bucket was deleted.
      content: { application/json: { schema: { $ref: "#/components/schemas/BucketDeleted" } } }
    Alive:
      description: The process responds.
      content: { application/json: { schema: { $ref: "#/components/schemas/Alive" } } }
    Readiness:
      description: The status is 503 if the node does not serve requests.
      content: { application/json: { schema: { $ref: "#/components/schemas/Readiness" } } }
    Status:
      description: The status.
      content: { application/json: { schema: { $ref: "#/components/schemas/Status" } } }
    Health:
      description: The result of the health checks.
      content: { application/json: { schema: { $ref: "#/components/schemas/Health" } } }
    Members:
      description: The members, as this node sees them.
      content: { application/json: { schema: { $ref: "#/components/schemas/Members" } } }
    Ring:
      description: The arrays are indexed by partition.
      content: { application/json: { schema: { $ref: "#/components/schemas/Ring" } } }
    Handoff:
      description: The transfers in progress.
      content: { application/json: { schema: { $ref: "#/components/schemas/Handoff" } } }
    Repair:
      description: The statistics.
      content: { application/json: { schema: { $ref: "#/components/schemas/Repair" } } }
    Scrub:
      description: The scrub status.
      content: { application/json: { schema: { $ref: "#/components/schemas/Scrub" } } }
    Usage:
      description: The estimates.
      content: { application/json: { schema: { $ref: "#/components/schemas/Usage" } } }
    SlowLog:
      description: The requests, newest first.
      content: { application/json: { schema: { $ref: "#/components/schemas/SlowLog" } } }
    HotKeys:
      description: The keys, hottest first.
      content: { application/json: { schema: { $ref: "#/components/schemas/HotKeys" } } }
    LargestKeys:
      description: The keys found so far, largest first.
      content: { application/json: { schema: { $ref: "#/components/schemas/LargestKeys" } } }
    Clients:
      description: The connections.
      content: { application/json: { schema: { $ref: "#/components/schemas/Clients" } } }
    Compaction:
      description: The progress.
      content: { application/json: { schema: { $ref: "#/components/schemas/Compaction" } } }
    Plan:
      description: The predicted effect.
      content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } }
    Done:
      description: The command succeeded.
      content: { application/json: { schema: { $ref: "#/components/schemas/Done" } } }
    Users:
      description: The users, without the built-in user admin.
      content: { application/json: { schema: { $ref: "#/components/schemas/Users" } } }
    Metrics:
      description: The Prometheus text format.
      content: { text/plain: { schema: { type: string } } }
    Console:
      description: An HTML page.
      content: { text/html: { schema: { type: string } } }
    OpenApi:
      description: This document.
      content: { application/yaml: { schema: { type: string } } }

  schemas:
    NodeState:
      type: string
      enum: [running, leaving, starting, founding, joining, left, quarantined, disk_stalled, copy, displaced,
        site_incomplete, cut_off, lagging, draining]
    Severity: { type: string, enum: [ok, warning, critical] }
    ValueBody:
      type: object
      properties:
        value: { type: string, description: "Required unless value_base64 is given." }
        value_base64: { type: string, description: "For binary data." }
        context: { type: string, description: "An alternative to the header X-Vordb-Context." }
    ElementsBody:
      type: object
      properties:
        element: { type: string, description: "Required unless elements is given." }
        elements: { type: array, items: { type: string }, minItems: 1, maxItems: 1000 }
    AmountBody:
      type: object
      properties:
        amount: { type: integer, format: int64, minimum: 1, default: 1 }
    NewBucketBody:
      type: object
      required: [name]
      properties:
        name: { type: string, minLength: 1, maxLength: 64 }
        type: { type: string, enum: [lww, orswot, pn_counter, redis], default: lww }
        ttl_seconds: { type: integer, format: int64, minimum: 0, maximum: 3153600000 }
        replication_n: { type: integer, minimum: 0, maximum: 9 }
        write_quorum: { type: integer, minimum: 0, maximum: 9 }
        read_quorum: { type: integer, minimum: 0, maximum: 9 }
        consistency: { type: string, enum: [eventual, session, consistent, paranoid] }
    BucketUpdateBody:
      type: object
      properties:
        write_quorum: { type: integer, minimum: 1, maximum: 9 }
        read_quorum: { type: integer, minimum: 1, maximum: 9 }
        consistency: { type: string, enum: [eventual, session, consistent, paranoid] }
        ttl_seconds: { type: integer, format: int64, minimum: 0, maximum: 3153600000 }
        accept_loss: { type: boolean }
    ScrubBody:
      type: object
      properties:
        trust: { type: string, description: The member whose copies replace all that differ. }
        accept_loss: { type: boolean }
    SlowLogResetBody:
      type: object
      properties:
        threshold_ms: { type: integer, minimum: 0, maximum: 86400000 }
    ClientIdBody:
      type: object
      required: [id]
      properties:
        id: { type: integer, format: int64 }
    PlanBody:
      type: object
      required: [change]
      properties:
        change: { type: string, enum: [join, leave, remove, replace, force] }
        node_id: { type: string }
        zone: { type: string }
        site: { type: string, description: "The site of a joining node, or a whole site instead of node_id." }
        keep: { type: array, items: { type: string }, description: "The survivors of a force." }
    JoinBody:
      type: object
      required: [seed_node]
      properties:
        seed_node: { type: string, description: "The cluster address of a member: host:port or name@host[:port]." }
    LeaveBody:
      type: object
      properties:
        node_id: { type: string, description: "The default is the node that receives the request." }
        site: { type: string, description: "Instead of node_id: all members of this site." }
        accept_loss: { type: boolean, description: "Proceed even if requests will fail for lack of a quorum." }
    MemberBody:
      type: object
      properties:
        node_id: { type: string, description: "Required unless site is given." }
        site: { type: string, description: "Only for remove: all members of this site." }
        accept_loss: { type: boolean, description: "Proceed even if acknowledged writes may be lost." }
    ForceBody:
      type: object
      required: [accept_loss]
      properties:
        accept_loss: { type: boolean, description: "Must be true." }
        node_id: { type: string }
        site: { type: string, description: "All members of this site survive." }
        keep: { type: array, items: { type: string }, description: "The survivors. The default is only this node." }
    NewUserBody:
      type: object
      required: [name]
      properties:
        name: { type: string }
        secret_sha256: { type: string, pattern: "^[0-9a-fA-F]{64}$", description: Required except for anonymous. }
        grants: { type: array, items: { type: string } }
    GrantsBody:
      type: object
      required: [name, grants]
      properties:
        name: { type: string }
        grants: { type: array, items: { type: string }, example: ["read,write:cart*", monitor] }
    SecretBody:
      type: object
      required: [name, secret_sha256]
      properties:
        name: { type: string }
        secret_sha256: { type: string, pattern: "^[0-9a-fA-F]{64}$" }
    UserNameBody:
      type: object
      required: [name]
      properties:
        name: { type: string }
    Error:
      type: object
      required: [error, outcome]
      properties:
        error: { type: string, description: "The error code." }
        message: { type: string }
        outcome: { type: string, enum: [rejected, unknown], description: "With unknown, a write may still take effect." }
        hint: { type: string }
        expected: { type: string }
        got: { type: string }
    MissingKey:
      type: object
      required: [error, key]
      properties:
        error: { type: string, enum: [not_found] }
        key: { type: string }
    Register:
      type: object
      required: [key, value]
      properties:
        key: { type: string }
        value: { type: string }
        value_base64: { type: string, description: "Present if the value is not UTF-8." }
    Set:
      type: object
      required: [key, members]
      properties:
        key: { type: string }
        members: { type: array, items: { type: string } }
        next: { type: string, description: "Absent on the last page." }
    Counter:
      type: object
      required: [key, value]
      properties:
        key: { type: string }
        value: { type: integer, format: int64 }
        saturated: { type: boolean, description: "The value is clamped to 64 bits." }
    Contains:
      type: object
      required: [key, contains]
      properties:
        key: { type: string }
        contains: { type: boolean }
    Written:
      type: object
      required: [ok, key, timestamp]
      properties:
        ok: { type: boolean }
        key: { type: string }
        timestamp: { type: integer, format: int64, description: "Milliseconds since the Unix epoch." }
    Deleted:
      type: object
      required: [deleted, key, timestamp]
      properties:
        deleted: { type: boolean }
        key: { type: string }
        timestamp: { type: integer, format: int64, description: "Milliseconds since the Unix epoch." }
    Updated:
      type: object
      required: [ok, key]
      properties:
        ok: { type: boolean }
        key: { type: string }
    Keys:
      type: object
      required: [bucket, keys]
      properties:
        bucket: { type: string }
        keys: { type: array, items: { type: string } }
        next: { type: string, description: "Absent on the last page." }
    Bucket:
      type: object
      required: [name, type, ttl_seconds, replication_n, write_quorum, read_quorum]
      properties:
        name: { type: string }
        type: { type: string, enum: [lww, orswot, pn_counter, redis] }
        ttl_seconds: { type: integer, format: int64 }
        replication_n: { type: integer }
        write_quorum: { type: integer, description: "The number for replication_n replicas." }
        read_quorum: { type: integer, description: "The number for replication_n replicas." }
        consistency:
          type: string
          enum: [eventual, session, consistent, paranoid]
          description: Absent if the quorums are not those of a level.
    BucketCreated:
      type: object
      required: [ok, bucket]
      properties:
        ok: { type: boolean }
        bucket: { type: string }
    BucketDeleted:
      type: object
      required: [ok, deleted]
      properties:
        ok: { type: boolean }
        deleted: { type: string }
    Alive:
      type: object
      required: [status]
      properties:
        status: { type: string, enum: [alive] }
    Readiness:
      type: object
      required: [ready, status, alone]
      properties:
        ready: { type: boolean }
        status: { $ref: "#/components/schemas/NodeState" }
        alone: { type: boolean }
        reason: { type: string }
    Status:
      type: object
      required: [status, num_vnodes, node_id, ring_version, alone]
      properties:
        status: { $ref: "#/components/schemas/NodeState" }
        num_vnodes: { type: integer }
        node_id: { type: string }
        ring_version: { type: integer, format: int64 }
        alone: { type: boolean }
        site: { type: string }
        redis_port: { type: integer }
        insecure: { type: array, items: { type: string } }
    Health:
      type: object
      required: [status, summary, node_id, has_left, safe_to_restart, buckets_without_spare, checks, problems, members,
        replicas, available_replicas]
      properties:
        status: { $ref: "#/components/schemas/Severity" }
        summary: { type: string }
        node_id: { type: string }
        has_left: { type: boolean }
        safe_to_restart: { type: boolean }
        buckets_without_spare: { type: array, items: { type: string } }
        checks: { type: object, additionalProperties: { $ref: "#/components/schemas/Severity" } }
        problems: { type: array, items: { $ref: "#/components/schemas/Problem" } }
        members: { type: array, items: { $ref: "#/components/schemas/MemberHealth" } }
        replicas: { type: array, items: { type: integer } }
        available_replicas: { type: array, items: { type: integer } }
        site_links: { type: array, items: { $ref: "#/components/schemas/SiteLink" } }
    SiteLink:
      type: object
      required: [site, from_site, reachable, lag_ms, round_trip_ms]
      properties:
        site: { type: string }
        from_site: { type: string }
        reachable: { type: boolean }
        lag_ms: { type: integer, format: int64 }
        round_trip_ms: { type: integer }
    Problem:
      type: object
      required: [severity, check, message, remedy, blocks_restart]
      properties:
        severity: { $ref: "#/components/schemas/Severity" }
        check: { type: string }
        message: { type: string }
        remedy: { type: string }
        blocks_restart: { type: boolean }
        node_id: { type: string }
    MemberHealth:
      type: object
      required: [node_id, address, zone, state, partitions]
      properties:
        node_id: { type: string }
        address: { type: string }
        site: { type: string }
        zone: { type: string }
        state: { type: string, description: "A NodeState, unreachable or other_cluster." }
        partitions: { type: integer }
        voter: { type: boolean }
        clock_offset_ms: { type: integer, format: int64 }
        version: { type: string }
        uptime_ms: { type: integer, format: int64 }
        replication_lag_ms: { type: integer, format: int64 }
        disk_free_bytes: { type: integer, format: int64 }
        disk_reserve_bytes: { type: integer, format: int64 }
        certificate_expires_seconds: { type: integer, format: int64 }
    Members:
      type: object
      required: [members, plain_links, plain_clients]
      properties:
        members: { type: array, items: { $ref: "#/components/schemas/Member" } }
        plain_links: { type: integer }
        plain_clients: { type: integer }
    Member:
      type: object
      required: [node_id, address, status, zone, partitions, connected, encrypted, node, incarnation, features]
      properties:
        node_id: { type: string }
        address: { type: string }
        status: { type: string, enum: [joining, up, leaving, down] }
        site: { type: string }
        zone: { type: string }
        partitions: { type: integer }
        connected: { type: boolean }
        encrypted: { type: boolean }
        voter: { type: boolean }
        node: { type: integer }
        incarnation: { type: integer, format: int64 }
        features: { type: array, items: { type: string } }
    Ring:
      type: object
      required: [version, ring_size, partitions_owned, owners, partition_versions, moves, features]
      properties:
        version: { type: integer, format: int64 }
        ring_size: { type: integer }
        partitions_owned: { type: integer }
        owners: { type: array, items: { type: array, items: { type: string } } }
        partition_versions: { type: array, items: { type: integer } }
        moves: { type: array, items: { $ref: "#/components/schemas/PendingOwners" } }
        features: { type: array, items: { type: string } }
    PendingOwners:
      type: object
      required: [partition, next]
      properties:
        partition: { type: integer }
        next: { type: array, items: { type: string } }
    Handoff:
      type: object
      required: [version, moving, draining, draining_here, joining, waits_for, receiving_here, counting_here,
        fetching_here, handing_over_here, received_bytes, received_entries, sent_bytes, moves]
      properties:
        version: { type: integer, format: int64 }
        moving: { type: integer }
        draining: { type: integer }
        draining_here: { type: integer }
        joining: { type: array, items: { type: string } }
        waits_for: { type: array, items: { type: string } }
        receiving_here: { type: integer }
        counting_here: { type: integer }
        fetching_here: { type: integer }
        handing_over_here: { type: integer }
        received_bytes: { type: integer, format: int64 }
        received_entries: { type: integer, format: int64 }
        sent_bytes: { type: integer, format: int64 }
        moves: { type: array, items: { $ref: "#/components/schemas/Move" } }
    Move:
      type: object
      required: [partition, begun, from, to]
      properties:
        partition: { type: integer }
        begun: { type: integer, format: int64 }
        from: { type: array, items: { type: string } }
        to: { type: array, items: { type: string } }
    Repair:
      type: object
      required: [unacknowledged_dots, convergence_lag_ms, delta_messages_sent, delta_keys_sent, delta_bytes_sent,
        repair_keys_sent, repair_bytes_sent, read_repairs, due_entries, scrubs_under_way, scrubs_given_up,
        scrub_ranges_equal, scrub_entries_equal, scrub_ranges_different, scrub_repairs, corrupt_vnodes]
      properties:
        unacknowledged_dots: { type: integer, format: int64 }
        convergence_lag_ms: { type: integer, format: int64 }
        delta_messages_sent: { type: integer, format: int64 }
        delta_keys_sent: { type: integer, format: int64 }
        delta_bytes_sent: { type: integer, format: int64 }
        repair_keys_sent: { type: integer, format: int64 }
        repair_bytes_sent: { type: integer, format: int64 }
        read_repairs: { type: integer, format: int64 }
        due_entries: { type: integer, format: int64 }
        scrubs_under_way: { type: integer, format: int64 }
        scrubs_given_up: { type: integer, format: int64 }
        scrub_ranges_equal: { type: integer, format: int64 }
        scrub_entries_equal: { type: integer, format: int64 }
        scrub_ranges_different: { type: integer, format: int64 }
        scrub_repairs: { type: integer, format: int64 }
        corrupt_vnodes: { type: integer, format: int64 }
    ReportedKey: { type: string, nullable: true, description: Null unless the user may read the bucket. }
    Scrub:
      type: object
      required: [time_ms, partitions, differences]
      properties:
        time_ms: { type: integer, format: int64 }
        partitions: { type: array, items: { $ref: "#/components/schemas/ScrubbedPartition" } }
        differences: { type: array, items: { $ref: "#/components/schemas/Difference" } }
    ScrubbedPartition:
      type: object
      required: [partition, replication_n, verified_ms, running]
      properties:
        partition: { type: integer, format: int64 }
        replication_n: { type: integer, format: int64 }
        verified_ms: { type: integer, format: int64, nullable: true }
        running: { type: boolean }
    Difference:
      type: object
      required: [time_ms, partition, bucket, key, state, nodes]
      properties:
        time_ms: { type: integer, format: int64 }
        partition: { type: integer, format: int64 }
        bucket: { type: string }
        key: { $ref: "#/components/schemas/ReportedKey" }
        key_base64: { type: string }
        state: { type: string, enum: [repaired, repairing, unresolved] }
        nodes: { type: array, items: { type: string } }
    Usage:
      type: object
      required: [buckets, nodes, missing]
      properties:
        buckets: { type: array, items: { $ref: "#/components/schemas/BucketUsage" } }
        nodes: { type: array, items: { $ref: "#/components/schemas/NodeUsage" } }
        missing: { type: array, items: { type: string } }
    BucketUsage:
      type: object
      required: [name, keys, expiring_keys, bytes, exact, age_ms, nodes]
      properties:
        name: { type: string }
        keys: { type: integer, format: int64, nullable: true }
        expiring_keys: { type: integer, format: int64, nullable: true }
        bytes: { type: integer, format: int64, nullable: true }
        exact: { type: boolean, description: "All keys were counted, less than a second ago." }
        age_ms: { type: integer, format: int64, description: "The age of the oldest count of a node." }
        nodes: { type: array, items: { $ref: "#/components/schemas/NodeUsage" } }
        pending: { $ref: "#/components/schemas/PendingQuorums" }
    PendingQuorums:
      type: object
      required: [write_quorum, read_quorum]
      properties:
        write_quorum: { type: integer }
        read_quorum: { type: integer }
    NodeUsage:
      type: object
      required: [node_id, keys, bytes]
      properties:
        node_id: { type: string }
        keys: { type: integer, format: int64 }
        bytes: { type: integer, format: int64 }
        disk_bytes: { type: integer, format: int64 }
        age_ms: { type: integer, format: int64 }
    SlowLog:
      type: object
      required: [threshold_ms, requests, missing]
      properties:
        threshold_ms: { type: integer, format: int64 }
        requests: { type: array, items: { $ref: "#/components/schemas/SlowRequest" } }
        missing: { type: array, items: { type: string } }
    SlowRequest:
      type: object
      required: [time_ms, duration_us, queue_us, disk_us, replicas_us, client_id, node_id, operation, status,
        protocol, address, client_name, user, bucket, key]
      properties:
        time_ms: { type: integer, format: int64 }
        duration_us: { type: integer, format: int64 }
        queue_us: { type: integer, format: int64 }
        disk_us: { type: integer, format: int64 }
        replicas_us: { type: integer, format: int64 }
        client_id: { type: integer, format: int64 }
        node_id: { type: string }
        operation: { type: string }
        status: { type: string }
        protocol: { type: string }
        address: { type: string }
        client_name: { type: string }
        user: { type: string }
        bucket: { type: string }
        key: { $ref: "#/components/schemas/ReportedKey" }
        key_base64: { type: string }
    HotKeys:
      type: object
      required: [keys, missing]
      properties:
        keys: { type: array, items: { $ref: "#/components/schemas/HotKey" } }
        missing: { type: array, items: { type: string } }
    HotKey:
      type: object
      required: [bucket, key, requests_per_s, writes_per_s, nodes]
      properties:
        bucket: { type: string }
        key: { $ref: "#/components/schemas/ReportedKey" }
        key_base64: { type: string }
        requests_per_s: { type: number }
        writes_per_s: { type: number }
        nodes: { type: array, items: { type: string } }
    LargestKeys:
      type: object
      required: [running, progress, keys]
      properties:
        running: { type: boolean }
        progress: { type: number }
        keys: { type: array, items: { $ref: "#/components/schemas/LargeKey" } }
    LargeKey:
      type: object
      required: [bucket, key, bytes, entries, exact]
      properties:
        bucket: { type: string }
        key: { $ref: "#/components/schemas/ReportedKey" }
        key_base64: { type: string }
        bytes: { type: integer, format: int64 }
        entries: { type: integer, format: int64 }
        exact: { type: boolean }
    Clients:
      type: object
      required: [clients]
      properties:
        clients: { type: array, items: { $ref: "#/components/schemas/Client" } }
        missing: { type: array, items: { type: string } }
    Client:
      type: object
      required: [address, protocol, user, name, id, age_ms, idle_ms, requests, slow_requests, unsent_bytes,
        received_bytes, sent_bytes]
      properties:
        node_id: { type: string }
        address: { type: string }
        protocol: { type: string }
        user: { type: string }
        name: { type: string }
        id: { type: integer, format: int64 }
        age_ms: { type: integer, format: int64 }
        idle_ms: { type: integer, format: int64 }
        requests: { type: integer, format: int64 }
        slow_requests: { type: integer, format: int64 }
        unsent_bytes: { type: integer, format: int64 }
        received_bytes: { type: integer, format: int64 }
        sent_bytes: { type: integer, format: int64 }
    Compaction:
      type: object
      required: [running, compacted_families, families, bytes_before, bytes_after]
      properties:
        running: { type: boolean }
        compacted_families: { type: integer, format: int64 }
        families: { type: integer, format: int64 }
        bytes_before: { type: integer, format: int64 }
        bytes_after: { type: integer, format: int64 }
        failure: { type: string }
    Plan:
      type: object
      required: [change, node_id, partitions_moved, replicas_moved, members, warnings, obstacles]
      properties:
        change: { type: string, enum: [join, leave, remove, replace, force] }
        node_id: { type: string }
        partitions_moved: { type: integer }
        replicas_moved: { type: integer }
        members: { type: array, items: { $ref: "#/components/schemas/PlannedLoad" } }
        warnings: { type: array, items: { type: string }, description: "The losses that the change causes." }
        obstacles: { type: array, items: { type: string }, description: "Reasons for which the change may be rejected." }
    PlannedLoad:
      type: object
      required: [node_id, before, after]
      properties:
        node_id: { type: string }
        before: { type: integer }
        after: { type: integer }
    Done:
      type: object
      required: [ok]
      properties:
        ok: { type: boolean }
        action: { type: string }
        unconfirmed: { type: array, items: { type: string }, description: "Members that have not confirmed the change." }
        directory: { type: string, description: "The path of a kept flight recording on the node's host." }
        warnings: { type: array, items: { type: string } }
    Users:
      type: object
      required: [users]
      properties:
        users: { type: array, items: { $ref: "#/components/schemas/User" } }
    User:
      type: object
      required: [name, id, grants, secrets_sha256]
      properties:
        name: { type: string }
        id: { type: integer, format: int64 }
        grants: { type: array, items: { type: string } }
        secrets_sha256: { type: array, items: { type: string } }
