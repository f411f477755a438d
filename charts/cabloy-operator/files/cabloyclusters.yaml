apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: cabloyclusters.cabloy.io
spec:
  group: cabloy.io
  names:
    categories:
    - cabloy
    kind: CabloyCluster
    plural: cabloyclusters
    shortNames:
    - cbc
    singular: cabloycluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.scheduleSummary
      name: Schedules
      type: string
    - jsonPath: .status.leader.pod
      name: Leader
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .status.leader.token
      name: Token
      priority: 1
      type: integer
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A CabloyJS app on Kubernetes: its Redis for each role, its schedules and its startup tasks.'
        properties:
          spec:
            description: Specification of the `CabloyCluster`.
            properties:
              agent:
                description: 'Settings of the agent, which runs beside the app in each pod. Default: each pod gets an agent.'
                nullable: true
                properties:
                  election:
                    description: 'Election of the leader, which runs schedules. Default: a lease of 2500ms.'
                    nullable: true
                    properties:
                      ttl:
                        description: Duration of the leader's lease. Default 2500ms. If a leader dies, another agent takes over within this time.
                        maxLength: 20
                        nullable: true
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                          rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                        - message: must be between 1s and 5m
                          rule: duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')) <= duration('5m') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 300)
                    type: object
                  enabled:
                    description: |-
                      Whether pods get an agent. Default `true`. Without agents, the app only gets its Redis configuration and the
                      pause at shutdown.
                    nullable: true
                    type: boolean
                  maxConcurrentCalls:
                    description: |-
                      Maximum number of calls to the app that run at the same time. Default 50. Further runs wait. Calls through Redis,
                      such as `queue`, have the same limit and do not count here.
                    format: int32
                    maximum: 10000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  resources:
                    description: 'CPU and memory of the agent''s container. Default: the values of the Helm chart.'
                    nullable: true
                    properties:
                      claims:
                        description: |-
                          Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                          This is an alpha field and requires enabling the DynamicResourceAllocation feature gate.

                          This field is immutable. It can only be set for containers.
                        items:
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                          properties:
                            name:
                              description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                              type: string
                            request:
                              description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                      limits:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          x-kubernetes-int-or-string: true
                        description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        type: object
                      requests:
                        additionalProperties:
                          description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                          x-kubernetes-int-or-string: true
                        description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        type: object
                    type: object
                  tracing:
                    description: 'Export of traces. Default: no traces.'
                    nullable: true
                    properties:
                      endpoint:
                        description: OpenTelemetry collector that accepts OTLP over HTTP, such as `http://otel-collector.observability:4318`.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be http://<host>:<port> of a collector that takes OTLP over HTTP, such as http://otel-collector.observability:4318; agents speak no TLS: for https, name a collector in the cluster that passes traces on'
                          rule: self.matches('^http://([A-Za-z0-9._-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}(/[A-Za-z0-9._~/%-]*)?$')
                      sampleRatio:
                        description: Share of runs that are traced, from 0 to 1. Default 1. All attempts of a run are traced, or none.
                        format: double
                        maximum: 1.0
                        minimum: 0.0
                        nullable: true
                        type: number
                    required:
                    - endpoint
                    type: object
                  update:
                    description: |-
                      When agents get a new version after an upgrade of the operator. `WithRollout`: when you restart the workload,
                      when a change of this resource restarts the pods, and when no pod is ready. `Manual`: only when a change of this resource restarts the pods. Default `WithRollout`.
                    enum:
                    - WithRollout
                    - Manual
                    type: string
                  version:
                    description: 'Deprecated: agent.version has no effect: remove it, and see agent.update.'
                    maxLength: 128
                    nullable: true
                    type: string
                  watchRedis:
                    description: Whether the leader watches the load of the Redis servers of all roles, and warns. Default `true`.
                    nullable: true
                    type: boolean
                type: object
              app:
                anyOf:
                - required:
                  - framework
                - required:
                  - generation
                description: The app that the workloads run.
                properties:
                  beanPath:
                    description: Route of the integration module, which runs beans. Default /api/cabloy/agent/run.
                    maxLength: 512
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be a path that begins with '/', such as /api/cabloy/agent/run
                      rule: self.matches('^/[^\\s#]*$')
                  configFrom:
                    description: |-
                      Secrets with more configuration for the app, such as the database password. Each key holds a JSON file. Redis
                      settings of this resource win. Default: none.
                    items:
                      description: Source of more configuration for the app.
                      properties:
                        secretRef:
                          description: Secret in this namespace.
                          properties:
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                          required:
                          - name
                          type: object
                      required:
                      - secretRef
                      type: object
                    maxItems: 8
                    type: array
                  configMerge:
                    description: |-
                      Whether Vona gets a whole configuration, or only the variables `REDIS_DEFAULT_*`. Default: true if the resource
                      needs more than those, such as a server for each role.
                    nullable: true
                    type: boolean
                  drain:
                    description: 'How pods shut down. Default: they keep serving for 5s.'
                    nullable: true
                    properties:
                      pause:
                        description: |-
                          Time for which a terminating pod keeps serving before the app gets SIGTERM, so that load balancers stop sending
                          requests first. Default 5s; 0s disables it. At most half of terminationGracePeriodSeconds. It is a preStop hook
                          of the app's container: a hook in your manifest replaces it.
                        maxLength: 20
                        nullable: true
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                          rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                        - message: must be whole seconds, such as 5s
                          rule: '!self.matches(''ms'')'
                    type: object
                  framework:
                    description: |-
                      Framework of the app. `cabloy4`: CabloyJS 4. `vona`: CabloyJS 5. `generic`: any other app. It keeps
                      its own Redis settings, or reads the roles' ConfigMaps.
                    enum:
                    - cabloy4
                    - vona
                    - generic
                    type: string
                  generation:
                    description: 'Deprecated: write framework, and cabloy4 instead of v4. That also changes some defaults: see CHANGELOG-OLDER.md#former-names.'
                    enum:
                    - v4
                    - vona
                    - generic
                    type: string
                  headers:
                    description: 'Headers of all requests of the agent to the app, health checks included. Default: none.'
                    items:
                      description: Header of requests to the app. Write exactly one of `value` and `valueFrom`.
                      properties:
                        name:
                          description: Name of the header, such as Authorization.
                          maxLength: 128
                          minLength: 1
                          type: string
                        value:
                          description: Value of the header. Write either this or `valueFrom`.
                          maxLength: 4096
                          nullable: true
                          type: string
                        valueFrom:
                          description: Secret with the value. Write either this or `value`.
                          nullable: true
                          properties:
                            secretKeyRef:
                              description: |-
                                Key with the whole value, such as `Bearer 3f9a`. A new value needs no restart. Naming another Secret restarts
                                the pods.
                              properties:
                                key:
                                  description: Key in the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                    rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                              required:
                              - key
                              - name
                              type: object
                          required:
                          - secretKeyRef
                          type: object
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: exactly one of value and valueFrom must be written
                        rule: has(self.value) != has(self.valueFrom)
                    maxItems: 8
                    type: array
                  healthPath:
                    description: |-
                      Path that answers a GET with 2xx while the app is healthy. Default: the echo route of CabloyJS for cabloy4. For
                      other frameworks, an open port is enough.
                    maxLength: 512
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be a path that begins with '/', such as /healthz
                      rule: self.matches('^/[^\\s#]*$')
                  instances:
                    description: 'Deprecated: write tenants.'
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - message: 'must be the names of tenants: letters, digits, ''.'', ''_'' and ''-''; the default one needs no name here'
                      rule: self.all(i, i.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$'))
                  mergesConfig:
                    description: 'Deprecated: write configMerge.'
                    nullable: true
                    type: boolean
                  name:
                    description: |-
                      Name in the app's package.json. All Redis keys of the app start with it, so it is immutable. Default: the name
                      of this resource.
                    maxLength: 63
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: 'must be the name in the app''s package.json: letters, digits, ''.'', ''_'' and ''-'', beginning with a letter or digit'
                      rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                  optionalStartups:
                    description: |-
                      Startups in the app's code that may fail, as `module:name`. A failure is reported, but the pod becomes ready and
                      takes jobs. Default: none.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - message: must be the names of startups as the status shows them, such as shop-mail:connect
                      rule: 'self.all(s, s.matches(''^[^: ]+:[^: ]+$''))'
                  port:
                    description: |-
                      Port on which the app listens in its pod. Default: the one that the manifest of its container shows, or else 7002,
                      and 7102 for vona.
                    format: int32
                    maximum: 65535.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  sharedWith:
                    description: |-
                      Other resources that run the same app on the same Redis keys on purpose, as `name` or `namespace/name`.
                      Write it in each of them. Default: none.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - message: must be the names of CabloyClusters, such as shop-workers or prod/shop-workers
                      rule: self.all(s, s.matches('^([a-z0-9-]+/)?[a-z0-9.-]+$'))
                  tenants:
                    description: |-
                      Tenants (subdomains) to warm up, besides the default tenant and those that schedules name. Default: none.
                      CabloyJS calls a tenant *instance*.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - message: 'must be the names of tenants: letters, digits, ''.'', ''_'' and ''-''; the default one needs no name here'
                      rule: self.all(i, i.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$'))
                  warmUp:
                    description: |-
                      Send a first request to each worker process before its pod becomes ready. Without it, a CabloyJS 4 process
                      takes no jobs. Default `true` for cabloy4. Other frameworks do not need it.
                    nullable: true
                    type: boolean
                type: object
                x-kubernetes-validations:
                - message: 'configMerge is for framework vona: remove it'
                  rule: '!(has(self.configMerge) || has(self.mergesConfig)) || !(has(self.mergesConfig) ? (self.mergesConfig) : self.configMerge) || (has(self.generation) ? (self.generation == ''v4'' ? ''cabloy4'' : self.generation) : self.framework) == ''vona'''
                - message: 'configFrom is merged into the configuration of framework cabloy4, and of vona with configMerge: remove it, or set one of these'
                  rule: '!has(self.configFrom) || size(self.configFrom) == 0 || (has(self.generation) ? (self.generation == ''v4'' ? ''cabloy4'' : self.generation) : self.framework) == ''cabloy4'' || ((has(self.generation) ? (self.generation == ''v4'' ? ''cabloy4'' : self.generation) : self.framework) == ''vona'' && (!(has(self.configMerge) || has(self.mergesConfig)) || (has(self.mergesConfig) ? (self.mergesConfig) : self.configMerge)))'
                - message: 'beanPath is the route of CabloyJS'' integration module, and framework generic has none: remove it, or set another framework'
                  rule: '!has(self.beanPath) || (has(self.generation) ? (self.generation == ''v4'' ? ''cabloy4'' : self.generation) : self.framework) != ''generic'''
                - message: 'warmUp and tenants are for framework cabloy4, whose processes wait for a first request: remove them'
                  rule: '(!has(self.warmUp) && !(has(self.tenants) || has(self.instances))) || (has(self.generation) ? (self.generation == ''v4'' ? ''cabloy4'' : self.generation) : self.framework) == ''cabloy4'''
                - message: 'tenants lists the tenants to warm up: remove it, or set warmUp to true'
                  rule: '!(has(self.tenants) || has(self.instances)) || !has(self.warmUp) || self.warmUp'
                - message: 'generation is the former name of framework: remove generation'
                  rule: '!has(self.generation) || !has(self.framework)'
                - message: 'instances is the former name of tenants: remove instances'
                  rule: '!has(self.instances) || !has(self.tenants)'
                - message: 'mergesConfig is the former name of configMerge: remove mergesConfig'
                  rule: '!has(self.mergesConfig) || !has(self.configMerge)'
                - fieldPath: .port
                  message: '7070 is the port of the agent in the same pod: let the app listen on another port'
                  rule: has(self.generation) || !has(self.port) || self.port != 7070
              calendars:
                description: 'Calendars with public holidays, for schedules that run on working days only. Default: none.'
                items:
                  description: Working days of a country or a company. People work from Monday to Friday, except for what is listed here.
                  properties:
                    holidays:
                      description: 'Public holidays, each as a day or a period, such as 2026-10-01/2026-10-07. Default: none.'
                      items:
                        maxLength: 21
                        type: string
                        x-kubernetes-validations:
                        - message: must be a day or a period, such as 2026-10-01 or 2026-10-01/2026-10-07
                          rule: self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}(/[0-9]{4}-[0-9]{2}-[0-9]{2})?$')
                      maxItems: 100
                      type: array
                    name:
                      description: Name of the calendar, unique in this resource.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: must be lower-case letters, digits and '-', such as china
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    workdays:
                      description: 'Weekend days on which people work, in the same format. Default: none.'
                      items:
                        maxLength: 21
                        type: string
                        x-kubernetes-validations:
                        - message: must be a day or a period, such as 2026-10-01 or 2026-10-01/2026-10-07
                          rule: self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}(/[0-9]{4}-[0-9]{2}-[0-9]{2})?$')
                      maxItems: 100
                      type: array
                  required:
                  - name
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              deletionPolicy:
                description: |-
                  What happens to the injected fields of the workloads when this resource is deleted. `Withdraw`: the operator
                  removes them all. `Orphan`: they stay, and agents keep running schedules. Default: the agent is removed, and the
                  Redis settings and `configFrom` stay if the app needs them.
                enum:
                - Withdraw
                - Orphan
                type: string
              history:
                description: 'Past runs that agents keep. Default: 200 runs and 200 failures of each schedule and startup task, for 30 days.'
                nullable: true
                properties:
                  maxAge:
                    description: Maximum age of a run. Default 720h, except for the last ten runs.
                    maxLength: 20
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                      rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                    - message: must be between 1s and 8760h
                      rule: duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')) <= duration('8760h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 31536000)
                  output:
                    description: Keep the first 1 KiB of each answer of the app. Default `false`.
                    nullable: true
                    type: boolean
                  runs:
                    description: Number of failures to keep, and number of other runs. 0 switches the history off. Default 200.
                    format: int32
                    maximum: 1000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                type: object
              nativeScheduleHistory:
                description: |-
                  Upper limit of the finished jobs of native schedules. It cannot keep a job that the app removes. Default: no
                  limit.
                nullable: true
                properties:
                  completed:
                    description: 'Maximum number of completed jobs. Default: no limit.'
                    format: int32
                    maximum: 100000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  failed:
                    description: 'Maximum number of failed jobs. Default: no limit.'
                    format: int32
                    maximum: 100000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                type: object
              nativeSchedules:
                description: |-
                  Protection of the schedules that the app itself declares. A rolling update of CabloyJS can delete them. `Guard`:
                  the preload keeps them in Redis, and agents watch them. `Ignore`: the framework writes them, and nothing watches
                  them. Default `Guard` for cabloy4 and vona, if pods have agents and the roles that hold the schedules have a server. `Off` is deprecated: write Ignore instead of Off.
                enum:
                - Guard
                - Ignore
                - 'Off'
                type: string
              notifications:
                description: 'Messages about failures, to chat groups and other services. Default: none.'
                nullable: true
                properties:
                  environment:
                    description: 'Name that the first line of each message shows, such as `production`. Default: none.'
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    type: string
                  language:
                    description: |-
                      Language of the messages. `en`: English. `zh`: Simplified Chinese. Reasons and text of the app are not translated.
                      Default `en`.
                    enum:
                    - en
                    - zh
                    type: string
                  receivers:
                    description: Receivers of the messages.
                    items:
                      description: Receiver of messages.
                      properties:
                        details:
                          description: |-
                            Set it to true to send the app's own text too, such as its errors and the ids of its jobs. That may have data
                            of customers. Default `false`.
                          nullable: true
                          type: boolean
                        mentions:
                          description: |-
                            People whom messages about problems mention: user ids, or `all`. DingTalk and WeCom also take mobile numbers.
                            Default: none.
                          items:
                            maxLength: 64
                            minLength: 1
                            type: string
                          maxItems: 20
                          type: array
                        name:
                          description: Name of the receiver, and start of its keys in the Secret.
                          maxLength: 63
                          type: string
                          x-kubernetes-validations:
                          - message: must be lower-case letters, digits and '-', such as ops
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                        schedules:
                          description: 'Schedules that are reported to the receiver. Default: all schedules, and all other problems.'
                          items:
                            maxLength: 63
                            type: string
                          maxItems: 500
                          type: array
                        type:
                          description: |-
                            Service that receives the messages. `DingTalk`, `Feishu`, `WeCom` and `Slack`: a robot of a chat group.
                            `Webhook`: any server, which gets JSON. `Heartbeat`: a service that alerts when its request stays away.
                          enum:
                          - DingTalk
                          - Feishu
                          - WeCom
                          - Slack
                          - Webhook
                          - Heartbeat
                          type: string
                      required:
                      - name
                      - type
                      type: object
                    maxItems: 8
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  secretRef:
                    description: |-
                      Secret with the key `<receiver>.url` for each receiver, and `<receiver>.secret` if it checks signatures. Naming
                      another Secret restarts the pods.
                    properties:
                      name:
                        description: Name of the Secret.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                          rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    required:
                    - name
                    type: object
                required:
                - receivers
                - secretRef
                type: object
              queues:
                description: 'Counting of the app''s queues. Default: on for cabloy4 and vona, if roles queue and redlock have a server.'
                nullable: true
                properties:
                  history:
                    description: |-
                      Upper limit of the finished jobs in each queue. It cannot keep a job that the app removes. The id of a removed
                      job can be added again. Default: no limit.
                    nullable: true
                    properties:
                      completed:
                        description: 'Maximum number of completed jobs. Default: no limit.'
                        format: int32
                        maximum: 1000000.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                      failed:
                        description: 'Maximum number of failed jobs. Default: no limit.'
                        format: int32
                        maximum: 1000000.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                    type: object
                  prefix:
                    description: 'Prefix of the keys, only for framework generic. BullMQ uses `bull` unless the app sets another. Default: none.'
                    maxLength: 128
                    minLength: 1
                    nullable: true
                    type: string
                  watch:
                    description: Set it to false to leave the queues alone. Default `true`.
                    nullable: true
                    type: boolean
                type: object
              redis:
                description: 'Redis servers of the app. The shortest form is `redis: {host: redis}`: one server for everything.'
                properties:
                  connections:
                    additionalProperties:
                      description: |-
                        A Redis server. Write `host`, `sentinel`, or a `secretRef` with the host. Redis Cluster does not work: CabloyJS and BullMQ use several keys in
                        one command, and a cluster spreads these over its nodes. Use a server without cluster mode.
                      properties:
                        db:
                          description: Number of the database. Default 0.
                          format: int32
                          maximum: 1023.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        host:
                          description: 'Host name or IP address of the server. Default: the server that `sentinel` or `secretRef` names.'
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be only a host name or an IP address: write the port in port, and remove redis://'
                            rule: self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')
                        passwordSecretRef:
                          description: 'Secret with the password. Default: no password.'
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                rule: self.matches('^[-._a-zA-Z0-9]+$')
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                          required:
                          - key
                          - name
                          type: object
                        port:
                          description: TCP port. Default 6379.
                          format: int32
                          maximum: 65535.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        secretRef:
                          description: |-
                            Secret with several parts of the connection, as Helm charts and cloud operators create it. To move to another
                            server, name another Secret: data does not move if you edit the host in the Secret. Default: none.
                          nullable: true
                          properties:
                            keys:
                              description: |-
                                Key of each part in the Secret. Default: the keys `host`, `port` and `password`, or only `password` beside `host`
                                or `sentinel`.
                              nullable: true
                              properties:
                                ca:
                                  description: 'Key of the server''s certificate authority, in PEM. Default: the public authorities.'
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                cert:
                                  description: 'Key of the app''s certificate, in PEM. Default: no certificate.'
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                host:
                                  description: 'Key of the host name or IP address. Default: the host is not in the Secret.'
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                key:
                                  description: 'Key of the private key for that certificate, in PEM. Default: no certificate.'
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                password:
                                  description: 'Key of the server''s password. Default: the Secret has no password.'
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                port:
                                  description: 'Key of the TCP port. Default: the connection''s `port`, or 6379.'
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                url:
                                  description: |-
                                    Key of a URL, such as `rediss://user:password@host:6379`. Replaces `host`, `port`, `username` and `password`, and
                                    turns on TLS if it begins with `rediss`. Default: the Secret has no URL.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                username:
                                  description: 'Key of the ACL user. Default: the connection''s `username`, or the default user of the server.'
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                              type: object
                              x-kubernetes-validations:
                              - message: 'cert and key go together: a certificate of the app needs its private key'
                                rule: has(self.cert) == has(self.key)
                              - message: 'port goes with host: write both in keys, or port beside secretRef'
                                rule: '!has(self.port) || has(self.host)'
                              - message: 'url has the host already: remove host'
                                rule: '!has(self.url) || !has(self.host)'
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                          required:
                          - name
                          type: object
                        sentinel:
                          description: 'Sentinels that name the server, instead of `host`. `tls` applies to them too. Default: none.'
                          nullable: true
                          properties:
                            masterName:
                              description: Name of the master in the configuration of the sentinels.
                              maxLength: 63
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the master''s name in the sentinels'' configuration: letters, digits, ''.'', ''_'' and ''-'''
                                rule: self.matches('^[A-Za-z0-9._-]+$')
                            nodes:
                              description: Addresses of the sentinels.
                              items:
                                description: Address of a sentinel.
                                properties:
                                  host:
                                    description: Host name or IP address.
                                    maxLength: 253
                                    type: string
                                    x-kubernetes-validations:
                                    - message: 'must be only a host name or an IP address: write the port in port, and remove redis://'
                                      rule: self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')
                                  port:
                                    description: TCP port. Default 26379.
                                    format: int32
                                    maximum: 65535.0
                                    minimum: 1.0
                                    nullable: true
                                    type: integer
                                required:
                                - host
                                type: object
                              maxItems: 9
                              minItems: 1
                              type: array
                            passwordSecretRef:
                              description: 'Secret with the password of the sentinels. Default: no password.'
                              nullable: true
                              properties:
                                key:
                                  description: Key in the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                    rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                              required:
                              - key
                              - name
                              type: object
                          required:
                          - masterName
                          - nodes
                          type: object
                        tls:
                          description: 'TLS settings. Default: no TLS.'
                          nullable: true
                          properties:
                            caSecretRef:
                              description: 'Secret with the certificate authority of the server, in PEM. Default: the public authorities.'
                              nullable: true
                              properties:
                                key:
                                  description: Key in the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                    rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                              required:
                              - key
                              - name
                              type: object
                            certSecretRef:
                              description: |-
                                Secret of type `kubernetes.io/tls` with the certificate of the app, for servers that ask for one. Default: no
                                certificate.
                              nullable: true
                              properties:
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                    rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                              required:
                              - name
                              type: object
                            serverName:
                              description: 'Name in the certificate of the server. Default: the host.'
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be only a host name or an IP address: write the port in port, and remove redis://'
                                rule: self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')
                          type: object
                        username:
                          description: 'ACL user. Default: the default user of the server.'
                          maxLength: 128
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be the name of an ACL user: printable ASCII without spaces; remove it for the server''s default user'
                            rule: self.matches('^[!-~]+$')
                      type: object
                      x-kubernetes-validations:
                      - message: 'write one of host, sentinel and secretRef.keys.host: a Redis Cluster does not work, because CabloyJS and BullMQ use several keys in one command'
                        rule: 'has(self.host) || has(self.sentinel) ? has(self.host) != has(self.sentinel) && !(has(self.secretRef) && has(self.secretRef.keys) && (has(self.secretRef.keys.host) || has(self.secretRef.keys.url))) : has(self.secretRef) && (!has(self.secretRef.keys) || has(self.secretRef.keys.host) || has(self.secretRef.keys.url))'
                      - message: 'port goes with host: write the ports of the sentinels at their nodes'
                        rule: '!has(self.port) || !has(self.sentinel)'
                      - message: 'username needs passwordSecretRef: add it, or remove username'
                        rule: '!has(self.username) || has(self.passwordSecretRef) || (has(self.secretRef) && (!has(self.secretRef.keys) || has(self.secretRef.keys.password) || has(self.secretRef.keys.url)))'
                      - message: 'secretRef has the password already: remove passwordSecretRef, or write secretRef.keys without password'
                        rule: '!has(self.secretRef) || !has(self.passwordSecretRef) || (has(self.secretRef.keys) && !has(self.secretRef.keys.password))'
                      - message: 'certificates in secretRef.keys need TLS: add tls: {}'
                        rule: '!has(self.secretRef) || !has(self.secretRef.keys) || has(self.tls) || !(has(self.secretRef.keys.ca) || has(self.secretRef.keys.cert))'
                      - message: 'write each certificate once: in secretRef.keys or in tls'
                        rule: '!has(self.secretRef) || !has(self.secretRef.keys) || !has(self.tls) || !((has(self.secretRef.keys.ca) && has(self.tls.caSecretRef)) || (has(self.secretRef.keys.cert) && has(self.tls.certSecretRef)))'
                      - message: 'write port and username once: in secretRef.keys or beside it'
                        rule: '!has(self.secretRef) || !has(self.secretRef.keys) || !((has(self.secretRef.keys.port) && has(self.port)) || (has(self.secretRef.keys.username) && has(self.username)))'
                    description: Redis servers by name. Roles that name no server use the connection `default`. Write either this or `host`.
                    maxProperties: 32
                    minProperties: 1
                    type: object
                    x-kubernetes-validations:
                    - message: names of connections must be at most 40 lower-case letters, digits and '-'
                      rule: self.all(c, c.size() <= 40 && c.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'))
                  db:
                    description: Number of the database of `host`. Default 0.
                    format: int32
                    maximum: 1023.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  host:
                    description: |-
                      Host name or IP address of the default server. Short form of `connections: {default: {host: ...}}`.
                      Write either this or `connections.default`.
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - message: 'must be only a host name or an IP address: write the port in port, and remove redis://'
                      rule: self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')
                  passwordSecretRef:
                    description: 'Secret with the password of `host`. Default: no password.'
                    nullable: true
                    properties:
                      key:
                        description: Key in the Secret.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                          rule: self.matches('^[-._a-zA-Z0-9]+$')
                      name:
                        description: Name of the Secret.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                          rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    required:
                    - key
                    - name
                    type: object
                  port:
                    description: TCP port of `host`. Default 6379.
                    format: int32
                    maximum: 65535.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  roles:
                    additionalProperties:
                      description: 'Server of one role: a connection with changes, or a server of its own.'
                      properties:
                        connection:
                          description: 'Name of the connection. Default: the connection `default`.'
                          maxLength: 40
                          nullable: true
                          type: string
                        connections:
                          description: |-
                            Names of connections that vote as separate lock servers. Only for role redlock. An odd number of three or more
                            survives the loss of a minority. Default: one server, as `connection` or `host` names it.
                          items:
                            maxLength: 40
                            type: string
                          maxItems: 9
                          minItems: 1
                          nullable: true
                          type: array
                          x-kubernetes-list-type: set
                        db:
                          description: 'Number of the database. Default: the database of the connection, or 0 beside `host`.'
                          format: int32
                          maximum: 1023.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        host:
                          description: |-
                            Host name or IP address of a server of its own. The role then inherits nothing: write port, db and credentials
                            here if they differ from the defaults. Default: the server of the connection.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be only a host name or an IP address: write the port in port, and remove redis://'
                            rule: self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')
                        keyPrefix:
                          description: 'Prefix of all keys of the role. Default: the prefix that the app uses without this resource.'
                          maxLength: 100
                          nullable: true
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be printable ASCII, such as io_shop:'
                            rule: self.matches('^[ -~]*$')
                        move:
                          description: |-
                            What happens to the data of a role when its server changes. `Copy`: agents copy the app's keys with their remaining
                            time to live. `None`: the data stays on the old server, also the jobs of role queue. Default: jobs move, caches
                            of the database start empty, and other keys are copied. In a generic app, a role without `keyPrefix` needs `Copy`
                            for that, which then takes its whole database, except queues and the prefixes of other roles.
                          enum:
                          - Copy
                          - None
                          type: string
                        passwordSecretRef:
                          description: 'Secret with the password. Default: the password of the connection, or none beside `host`.'
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                rule: self.matches('^[-._a-zA-Z0-9]+$')
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                          required:
                          - key
                          - name
                          type: object
                        port:
                          description: 'TCP port. Default: the port of the connection, or 6379 beside `host`.'
                          format: int32
                          maximum: 65535.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        tls:
                          description: 'TLS settings. Default: those of the connection, or no TLS beside `host`.'
                          nullable: true
                          properties:
                            caSecretRef:
                              description: 'Secret with the certificate authority of the server, in PEM. Default: the public authorities.'
                              nullable: true
                              properties:
                                key:
                                  description: Key in the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                    rule: self.matches('^[-._a-zA-Z0-9]+$')
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                    rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                              required:
                              - key
                              - name
                              type: object
                            certSecretRef:
                              description: |-
                                Secret of type `kubernetes.io/tls` with the certificate of the app, for servers that ask for one. Default: no
                                certificate.
                              nullable: true
                              properties:
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                    rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                              required:
                              - name
                              type: object
                            serverName:
                              description: 'Name in the certificate of the server. Default: the host.'
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be only a host name or an IP address: write the port in port, and remove redis://'
                                rule: self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')
                          type: object
                        username:
                          description: 'ACL user. Default: the user of the connection, or the default user of the server beside `host`.'
                          maxLength: 128
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be the name of an ACL user: printable ASCII without spaces; remove it for the server''s default user'
                            rule: self.matches('^[!-~]+$')
                      type: object
                      x-kubernetes-validations:
                      - message: 'connections stands alone: write host, port, db and credentials at each connection it names'
                        rule: '!has(self.connections) || !(has(self.connection) || has(self.host) || has(self.port) || has(self.db) || has(self.username) || has(self.passwordSecretRef) || has(self.tls) || has(self.keyPrefix))'
                      - message: 'username needs passwordSecretRef: add it, or remove username'
                        rule: '!has(self.username) || has(self.passwordSecretRef)'
                    description: |-
                      Servers for single roles, such as queue or redlock. Default: the connection `default`. Without that connection, a
                      role keeps the configuration in the app's image.
                    maxProperties: 24
                    type: object
                    x-kubernetes-validations:
                    - message: names of roles must be at most 30 letters, digits and '-', beginning with a letter, such as queue
                      rule: self.all(r, r.size() <= 30 && r.matches('^[a-zA-Z]([-a-zA-Z0-9]*[a-zA-Z0-9])?$'))
                    - message: names of roles must differ in more than upper and lower case, because they become names of ConfigMaps
                      rule: self.all(a, self.exists_one(b, a.lowerAscii() == b.lowerAscii()))
                  secretRef:
                    description: |-
                      Secret with several parts of the default server. Short form of `connections: {default: {secretRef: ...}}`.
                      Default: none.
                    nullable: true
                    properties:
                      keys:
                        description: |-
                          Key of each part in the Secret. Default: the keys `host`, `port` and `password`, or only `password` beside `host`
                          or `sentinel`.
                        nullable: true
                        properties:
                          ca:
                            description: 'Key of the server''s certificate authority, in PEM. Default: the public authorities.'
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          cert:
                            description: 'Key of the app''s certificate, in PEM. Default: no certificate.'
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          host:
                            description: 'Key of the host name or IP address. Default: the host is not in the Secret.'
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          key:
                            description: 'Key of the private key for that certificate, in PEM. Default: no certificate.'
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          password:
                            description: 'Key of the server''s password. Default: the Secret has no password.'
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          port:
                            description: 'Key of the TCP port. Default: the connection''s `port`, or 6379.'
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          url:
                            description: |-
                              Key of a URL, such as `rediss://user:password@host:6379`. Replaces `host`, `port`, `username` and `password`, and
                              turns on TLS if it begins with `rediss`. Default: the Secret has no URL.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          username:
                            description: 'Key of the ACL user. Default: the connection''s `username`, or the default user of the server.'
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                        type: object
                        x-kubernetes-validations:
                        - message: 'cert and key go together: a certificate of the app needs its private key'
                          rule: has(self.cert) == has(self.key)
                        - message: 'port goes with host: write both in keys, or port beside secretRef'
                          rule: '!has(self.port) || has(self.host)'
                        - message: 'url has the host already: remove host'
                          rule: '!has(self.url) || !has(self.host)'
                      name:
                        description: Name of the Secret.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                          rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    required:
                    - name
                    type: object
                  tls:
                    description: 'TLS settings of `host`. Default: no TLS.'
                    nullable: true
                    properties:
                      caSecretRef:
                        description: 'Secret with the certificate authority of the server, in PEM. Default: the public authorities.'
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        required:
                        - key
                        - name
                        type: object
                      certSecretRef:
                        description: |-
                          Secret of type `kubernetes.io/tls` with the certificate of the app, for servers that ask for one. Default: no
                          certificate.
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        required:
                        - name
                        type: object
                      serverName:
                        description: 'Name in the certificate of the server. Default: the host.'
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - message: 'must be only a host name or an IP address: write the port in port, and remove redis://'
                          rule: self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')
                    type: object
                  username:
                    description: 'ACL user for `host`. Default: the default user of the server.'
                    maxLength: 128
                    type: string
                    x-kubernetes-validations:
                    - message: 'must be the name of an ACL user: printable ASCII without spaces; remove it for the server''s default user'
                      rule: self.matches('^[!-~]+$')
                type: object
                x-kubernetes-validations:
                - message: 'write host or connections: host and secretRef are the short form of connections.default'
                  rule: 'has(self.host) || has(self.secretRef) ? !has(self.connections) || !(''default'' in self.connections) : has(self.connections)'
                - message: 'port, db, username, passwordSecretRef and tls go with host: write them at their connection'
                  rule: '!(has(self.port) || has(self.db) || has(self.username) || has(self.passwordSecretRef) || has(self.tls)) || has(self.host) || has(self.secretRef)'
                - message: write one of host, secretRef.keys.host and secretRef.keys.url
                  rule: '!has(self.secretRef) || !has(self.secretRef.keys) || has(self.host) != (has(self.secretRef.keys.host) || has(self.secretRef.keys.url))'
                - message: 'username needs passwordSecretRef: add it, or remove username'
                  rule: '!has(self.username) || has(self.passwordSecretRef) || (has(self.secretRef) && (!has(self.secretRef.keys) || has(self.secretRef.keys.password) || has(self.secretRef.keys.url)))'
                - message: 'secretRef has the password already: remove passwordSecretRef, or write secretRef.keys without password'
                  rule: '!has(self.secretRef) || !has(self.passwordSecretRef) || (has(self.secretRef.keys) && !has(self.secretRef.keys.password))'
                - message: 'certificates in secretRef.keys need TLS: add tls: {}'
                  rule: '!has(self.secretRef) || !has(self.secretRef.keys) || has(self.tls) || !(has(self.secretRef.keys.ca) || has(self.secretRef.keys.cert))'
                - message: 'write each certificate once: in secretRef.keys or in tls'
                  rule: '!has(self.secretRef) || !has(self.secretRef.keys) || !has(self.tls) || !((has(self.secretRef.keys.ca) && has(self.tls.caSecretRef)) || (has(self.secretRef.keys.cert) && has(self.tls.certSecretRef)))'
                - message: 'write port and username once: in secretRef.keys or beside it'
                  rule: '!has(self.secretRef) || !has(self.secretRef.keys) || !((has(self.secretRef.keys.port) && has(self.port)) || (has(self.secretRef.keys.username) && has(self.username)))'
                - message: 'roles.<role>.connection must be a name of connections: correct it, or add the connection'
                  rule: '!has(self.roles) || self.roles.all(r, !has(self.roles[r].connection) || (has(self.connections) && self.roles[r].connection in self.connections) || ((has(self.host) || has(self.secretRef)) && self.roles[r].connection == ''default''))'
                - message: 'roles.redlock.connections must be names of connections: correct them, or add the connections'
                  rule: '!has(self.roles) || self.roles.all(r, !has(self.roles[r].connections) || self.roles[r].connections.all(c, (has(self.connections) && c in self.connections) || ((has(self.host) || has(self.secretRef)) && c == ''default'')))'
                - message: 'only roles.redlock takes connections, the list of its independent masters: write connection for any other role'
                  rule: '!has(self.roles) || self.roles.all(r, r == ''redlock'' || !has(self.roles[r].connections))'
                - message: 'a role without connection, connections or host uses connections.default, and there is none: add it, or write roles.<role>.connection'
                  rule: '!has(self.roles) || has(self.host) || has(self.secretRef) || (has(self.connections) && ''default'' in self.connections) || self.roles.all(r, has(self.roles[r].connection) || has(self.roles[r].connections) || has(self.roles[r].host))'
                - message: 'keyPrefix cannot be used on the roles queue, redlock, broadcast and limiter, whose keys CabloyJS names itself: remove it'
                  rule: '!has(self.roles) || self.roles.all(r, !has(self.roles[r].keyPrefix) || !(r in [''queue'', ''redlock'', ''broadcast'', ''limiter'']))'
                - message: 'move: Copy is not for the roles queue, redlock, broadcast and limiter: remove it; the first two move their data by themselves'
                  rule: '!has(self.roles) || self.roles.all(r, !has(self.roles[r].move) || (self.roles[r].move == ''None'' ? r != ''redlock'' : !(r in [''queue'', ''redlock'', ''broadcast'', ''limiter''])))'
              rollout:
                description: 'How changes of this resource reach running pods. Default: by a rolling update.'
                nullable: true
                properties:
                  onRedisChange:
                    description: |-
                      What happens to running pods when the Redis configuration of the app changes. `Restart`: a rolling update restarts
                      them. `Manual`: they keep the old configuration, also after restarts, until you set this to Restart. Default
                      `Restart`.
                    enum:
                    - Restart
                    - Manual
                    type: string
                type: object
              schedules:
                description: 'Calls to the app at fixed times. Each tick runs in one pod. Default: none.'
                items:
                  description: A call to the app at fixed times. Write exactly one of `cron` and `every`.
                  properties:
                    calendar:
                      description: 'Calendar whose working days the schedule keeps: it has no ticks on other days. Default: it ticks on all days.'
                      maxLength: 63
                      nullable: true
                      type: string
                    catchUp:
                      description: 'Which missed ticks run later. Default: all ticks of the last minute, and the latest one at any age.'
                      nullable: true
                      properties:
                        policy:
                          description: |-
                            Missed ticks that run later. `None`: no missed tick runs. `Latest`: only the latest one runs. `All`: all run, in
                            order. Default: `Latest` if you write `window`, and otherwise `All`.
                          enum:
                          - None
                          - Latest
                          - All
                          type: string
                        window:
                          description: 'Maximum age of a missed tick that still runs. Default: 1m, and any age for the latest tick.'
                          maxLength: 20
                          nullable: true
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                            rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                          - message: must be at most 8760h
                            rule: duration(self.replace('d', 'h')) >= duration('0s') && duration(self.replace('d', 'h')) <= duration('8760h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 31536000)
                      type: object
                    cron:
                      description: |-
                        Cron expression with 5 fields, or 6 with seconds first. Names, L, W, # and macros such as @daily are supported.
                        Write either this or `every`.
                      maxLength: 128
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: 'has no @every: remove cron, and write an interval such as every: 5m'
                        rule: '!self.startsWith(''@every'')'
                      - message: 'has 7 fields: remove the last one, the year'
                        rule: '!self.matches(''^ *[0-9*][^ ]*( +[^ ]+){6} *$'')'
                      - message: 'has no time zone: write the zone in timeZone'
                        rule: '!self.contains(''TZ='')'
                      - message: must be a cron expression of 5 or 6 fields with plain spaces between them, such as 0 3 * * *, or a macro such as @daily
                        rule: self.matches('^ *(@[A-Za-z]+|[^ ]+( +[^ ]+){4,5}) *$')
                    description:
                      description: 'Purpose of the schedule in one line, for the dashboard and for messages. Default: none.'
                      maxLength: 200
                      nullable: true
                      type: string
                    every:
                      description: |-
                        Interval between ticks, such as 30s. Ticks fall on multiples of it since the Unix epoch. Write either this or
                        `cron`.
                      maxLength: 20
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                        rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                      - message: must be between 1s and 8760h
                        rule: duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')) <= duration('8760h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 31536000)
                    instances:
                      description: 'Deprecated: write tenants.'
                      x-kubernetes-preserve-unknown-fields: true
                    jitter:
                      description: Maximum delay of a tick, to spread load. The same tick always has the same delay. Default 0s.
                      maxLength: 20
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                        rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                      - message: must be at most 24h
                        rule: duration(self.replace('d', 'h')) >= duration('0s') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                    name:
                      description: Name of the schedule, unique in this resource.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: must be lower-case letters, digits and '-', such as nightly-report
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    onInterrupt:
                      description: |-
                        What happens to a run whose pod or app has provably ended. `Fail`: only `retry` and `onTimeout` repeat it. `Retry`:
                        it is repeated up to three times, without using up `retry`. Default `Fail`.
                      enum:
                      - Fail
                      - Retry
                      type: string
                    onTimeout:
                      description: |-
                        What happens to a run that passes its deadline without a result. `Fail`: it ends as Unknown and is not retried.
                        `Retry`: it is retried as often as `retry` allows, even if the first attempt still runs in the app. Default `Fail`.
                      enum:
                      - Fail
                      - Retry
                      type: string
                    onUnknown:
                      description: 'Deprecated: write onTimeout, and Fail instead of Skip.'
                      enum:
                      - Skip
                      - Retry
                      type: string
                    overlap:
                      description: |-
                        What happens to a tick that is due while a run is open. `Skip`: it is dropped and counted as skipped. `BufferOne`:
                        one tick waits, later ones are dropped. `BufferAll`: all ticks wait. `CancelOther`: the open run is cancelled.
                        `AllowAll`: both run. Default `Skip`.
                      enum:
                      - Skip
                      - BufferOne
                      - BufferAll
                      - CancelOther
                      - AllowAll
                      type: string
                    pauseOnFailure:
                      description: |-
                        Whether a failed run pauses the schedule until you edit or trigger it. A run that passed its deadline without a
                        result counts as failed. Default `false`.
                      nullable: true
                      type: boolean
                    retry:
                      description: 'Retries after a failure. Default: no retry.'
                      nullable: true
                      properties:
                        factor:
                          description: Factor by which the delay grows after each retry. Default 2.
                          format: double
                          maximum: 10.0
                          minimum: 1.0
                          nullable: true
                          type: number
                        initialDelay:
                          description: Delay before the first retry. Default 1s.
                          maxLength: 20
                          nullable: true
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                            rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                          - message: must be at most 24h
                            rule: duration(self.replace('d', 'h')) >= duration('0s') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                        limit:
                          description: Maximum number of retries after the first attempt. Default 0 for schedules, 5 for startup tasks.
                          format: int32
                          maximum: 100.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        maxDelay:
                          description: Maximum delay between retries. Default 1m.
                          maxLength: 20
                          nullable: true
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                            rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                          - message: must be at most 24h
                            rule: duration(self.replace('d', 'h')) >= duration('0s') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                      type: object
                    runOn:
                      description: |-
                        Which pod runs a schedule. `Leader`: the pod that leads. `AnyPod`: the ready pod with the fewest open runs. Default
                        `Leader`.
                      enum:
                      - Leader
                      - AnyPod
                      type: string
                    shards:
                      description: |-
                        Number of runs for each tick, from 2 to 64. Each run gets its index and the total, and has its own retries.
                        Default: one run.
                      format: int32
                      maximum: 64.0
                      minimum: 2.0
                      nullable: true
                      type: integer
                    suspend:
                      description: Stops the schedule while it is true. Manual runs still work. Default `false`.
                      nullable: true
                      type: boolean
                    takesOver:
                      description: |-
                        Native schedule that this one replaces, as `<module>.<schedule>`. The native one then runs for no tenant.
                        Default: none.
                      maxLength: 128
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: must be a schedule of the app's own as <module>.<schedule>, such as shop-report.nightly
                        rule: self.matches('^[A-Za-z0-9_-]+[.][A-Za-z0-9_-]+$')
                    target:
                      description: 'Target of the schedule: exactly one of `http`, `command`, `bean`, `queue` and `broadcast`.'
                      properties:
                        bean:
                          description: Bean of the app. The app needs the integration module.
                          nullable: true
                          properties:
                            data:
                              description: 'Data for the bean, any JSON. Default: none.'
                              x-kubernetes-preserve-unknown-fields: true
                            module:
                              description: CabloyJS module that has the bean, such as shop-report.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                            name:
                              description: Name of the bean with its scene, such as schedule.nightly or startup.migrate.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                          required:
                          - module
                          - name
                          type: object
                        broadcast:
                          description: Broadcast to all processes of the app.
                          nullable: true
                          properties:
                            broadcastName:
                              description: Name of the broadcast in the module.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                            data:
                              description: 'Data of the broadcast, any JSON. Default: none.'
                              x-kubernetes-preserve-unknown-fields: true
                            module:
                              description: CabloyJS module that has the broadcast.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                            subdomain:
                              description: 'Tenant of the broadcast. Default: the default tenant.'
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name of a tenant: letters, digits, ''.'', ''_'' and ''-''; empty for the default one'
                                rule: self.matches('^([A-Za-z0-9][A-Za-z0-9._-]*)?$')
                          required:
                          - broadcastName
                          - module
                          type: object
                        command:
                          description: |-
                            Program and arguments, such as [npm, run, report]. It runs in the app's container, without a shell.
                            The image needs Node.js. An edit restarts the pods.
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 32
                          minItems: 1
                          nullable: true
                          type: array
                        http:
                          description: HTTP request to the app in the pod that `runOn` selects.
                          nullable: true
                          properties:
                            body:
                              description: 'JSON body. Default: none.'
                              x-kubernetes-preserve-unknown-fields: true
                            headers:
                              description: |-
                                Headers of the request, such as Authorization or Host. They replace those of `app.headers` with the same name.
                                Default: none.
                              items:
                                description: Header of requests to the app. Write exactly one of `value` and `valueFrom`.
                                properties:
                                  name:
                                    description: Name of the header, such as Authorization.
                                    maxLength: 128
                                    minLength: 1
                                    type: string
                                  value:
                                    description: Value of the header. Write either this or `valueFrom`.
                                    maxLength: 4096
                                    nullable: true
                                    type: string
                                  valueFrom:
                                    description: Secret with the value. Write either this or `value`.
                                    nullable: true
                                    properties:
                                      secretKeyRef:
                                        description: |-
                                          Key with the whole value, such as `Bearer 3f9a`. A new value needs no restart. Naming another Secret restarts
                                          the pods.
                                        properties:
                                          key:
                                            description: Key in the Secret.
                                            maxLength: 253
                                            type: string
                                            x-kubernetes-validations:
                                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                                          name:
                                            description: Name of the Secret.
                                            maxLength: 253
                                            type: string
                                            x-kubernetes-validations:
                                            - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                                        required:
                                        - key
                                        - name
                                        type: object
                                    required:
                                    - secretKeyRef
                                    type: object
                                required:
                                - name
                                type: object
                                x-kubernetes-validations:
                                - message: exactly one of value and valueFrom must be written
                                  rule: has(self.value) != has(self.valueFrom)
                              maxItems: 8
                              type: array
                            idempotent:
                              description: |-
                                Set it to true if the route runs each `Idempotency-Key` once, and answers a request with `Only-If-Known`
                                without starting a run. Routes that use the client library do both. Then a restarted agent asks the app for the
                                result of a run, and does not wait for the deadline. Default `false`.
                              nullable: true
                              type: boolean
                            method:
                              description: 'HTTP method: `GET`, `POST`, `PUT`, `PATCH` or `DELETE`. Default `POST`.'
                              enum:
                              - GET
                              - POST
                              - PUT
                              - PATCH
                              - DELETE
                              type: string
                            path:
                              description: Path and query, such as /api/shop/report/nightly.
                              maxLength: 1024
                              type: string
                              x-kubernetes-validations:
                              - message: must be a path that begins with '/', such as /api/shop/report/nightly; host and port are those of the app beside the agent
                                rule: self.matches('^/[^\\s#]*$')
                            remembersRuns:
                              description: 'Deprecated: write idempotent.'
                              nullable: true
                              type: boolean
                          required:
                          - path
                          type: object
                          x-kubernetes-validations:
                          - message: 'remembersRuns is the former name of idempotent: remove remembersRuns'
                            rule: '!has(self.remembersRuns) || !has(self.idempotent)'
                        queue:
                          description: Job for a queue of the app.
                          nullable: true
                          properties:
                            data:
                              description: 'Data of the job, any JSON. Default: none.'
                              x-kubernetes-preserve-unknown-fields: true
                            jobName:
                              description: 'Name of the job. Default: its id.'
                              maxLength: 128
                              minLength: 1
                              nullable: true
                              type: string
                            jobOptions:
                              description: |-
                                BullMQ options of the job. Options in the app's own configuration do not apply to it. Default: one attempt, and
                                the job stays in Redis.
                              nullable: true
                              properties:
                                attempts:
                                  description: Maximum number of attempts. Default 1.
                                  format: int32
                                  maximum: 100.0
                                  minimum: 1.0
                                  nullable: true
                                  type: integer
                                backoff:
                                  description: 'Delay between attempts. Default: no delay.'
                                  nullable: true
                                  properties:
                                    delay:
                                      description: Delay before the second attempt.
                                      maxLength: 20
                                      type: string
                                      x-kubernetes-validations:
                                      - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                                        rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                                      - message: must be more than 0s, and at most 24h
                                        rule: duration(self.replace('d', 'h')) >= duration('1ms') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                                    type:
                                      description: |-
                                        How the delay between attempts grows. `fixed`: it stays the same. `exponential`: it doubles each time. Default
                                        `fixed`.
                                      enum:
                                      - fixed
                                      - exponential
                                      type: string
                                  required:
                                  - delay
                                  type: object
                                removeOnComplete:
                                  description: 'Whether the job is removed after it completed. Default: the app''s worker decides.'
                                  nullable: true
                                  type: boolean
                                removeOnFail:
                                  description: 'Whether the job is removed after its last attempt failed. Default: the app''s worker decides.'
                                  nullable: true
                                  type: boolean
                              type: object
                              x-kubernetes-validations:
                              - message: 'backoff goes with attempts: add it, or remove backoff'
                                rule: '!has(self.backoff) || has(self.attempts)'
                            module:
                              description: CabloyJS module that has the queue.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                            queueName:
                              description: Name of the queue in the module.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                            queueNameSub:
                              description: 'Sub-queue. Jobs of one sub-queue run one after another, unless the queue has a concurrency. Default: none.'
                              maxLength: 128
                              minLength: 1
                              nullable: true
                              type: string
                            subdomain:
                              description: 'Tenant of the job. Default: the default tenant.'
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name of a tenant: letters, digits, ''.'', ''_'' and ''-''; empty for the default one'
                                rule: self.matches('^([A-Za-z0-9][A-Za-z0-9._-]*)?$')
                          required:
                          - module
                          - queueName
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: exactly one of http, command, bean, queue and broadcast must be written
                        rule: '(has(self.http) ? 1 : 0) + (has(self.bean) ? 1 : 0) + (has(self.queue) ? 1 : 0) + (has(self.broadcast) ? 1 : 0) + (has(self.command) ? 1 : 0) == 1'
                    tenants:
                      description: |-
                        Tenants for which a bean runs: Default, All, or a list of subdomains such as [north, south]. Default: the
                        default tenant.
                      x-kubernetes-preserve-unknown-fields: true
                    timeZone:
                      description: Time zone of the cron expression, such as Asia/Shanghai. Default `UTC`.
                      maxLength: 64
                      nullable: true
                      type: string
                    timeout:
                      description: |-
                        Deadline of each attempt. Until then, a retry waits for the result of the attempt. Default: shortly before the
                        next tick, from 5m to 24h. With `onTimeout: Retry`, 5m.
                      maxLength: 20
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                        rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                      - message: must be between 1s and 24h
                        rule: duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                    workloads:
                      description: |-
                        Names of the workloads whose pods run the schedule, also of those with `elect: false`. Only with
                        `runOn: AnyPod`. Default: all workloads that may lead.
                      items:
                        maxLength: 253
                        type: string
                      maxItems: 16
                      minItems: 1
                      nullable: true
                      type: array
                  required:
                  - name
                  - target
                  type: object
                  x-kubernetes-validations:
                  - message: exactly one of cron and every must be written
                    rule: has(self.cron) != has(self.every)
                  - message: 'timeZone goes with cron: remove it, because every counts from the Unix epoch'
                    rule: '!has(self.timeZone) || has(self.cron)'
                  - message: 'calendar goes with cron: remove it, or write a cron expression'
                    rule: '!has(self.calendar) || has(self.cron)'
                  - message: 'shards goes with neither takesOver nor target.broadcast, because each shard would do all the work: remove shards'
                    rule: '!has(self.shards) || (!has(self.takesOver) && !has(self.target.broadcast))'
                  - message: 'runOn: AnyPod goes with target.http, target.command or target.bean: remove it, because all pods share jobs and broadcasts anyway'
                    rule: '!has(self.runOn) || self.runOn == ''Leader'' || has(self.target.http) || has(self.target.bean) || has(self.target.command)'
                  - message: 'workloads goes with runOn: AnyPod: add it, or remove workloads'
                    rule: '!has(self.workloads) || (has(self.runOn) && self.runOn == ''AnyPod'')'
                  - message: 'onUnknown is the former name of onTimeout: remove onUnknown'
                    rule: '!has(self.onUnknown) || !has(self.onTimeout)'
                maxItems: 500
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              startups:
                description: 'Tasks that run for a new build or in each new pod, such as migrations. Default: none.'
                items:
                  description: A task that runs for a new build or in each new pod.
                  properties:
                    after:
                      description: 'Names of tasks that must be done first. Default: none.'
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 8
                      nullable: true
                      type: array
                    afterBoot:
                      description: |-
                        Whether a command runs after the app has started, and so after its migrations by `fileVersion`. The pod stays
                        unready meanwhile. Default false: the app starts after the command.
                      nullable: true
                      type: boolean
                    gate:
                      description: |-
                        Which pods wait for the task. `Ready`: new pods become ready, and run schedules, after the task is
                        done. `None`: no pod waits. Default `Ready`.
                      enum:
                      - Ready
                      - None
                      type: string
                    name:
                      description: Name of the task, unique in this resource.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: must be lower-case letters, digits and '-', such as migrate
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    retry:
                      description: |-
                        Retries after a failure. Default: 5 retries, and further ones while the app has no ready pod; but none after an
                        attempt with `run: OncePerRevision` was stopped or given up.
                      nullable: true
                      properties:
                        factor:
                          description: Factor by which the delay grows after each retry. Default 2.
                          format: double
                          maximum: 10.0
                          minimum: 1.0
                          nullable: true
                          type: number
                        initialDelay:
                          description: Delay before the first retry. Default 1s.
                          maxLength: 20
                          nullable: true
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                            rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                          - message: must be at most 24h
                            rule: duration(self.replace('d', 'h')) >= duration('0s') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                        limit:
                          description: Maximum number of retries after the first attempt. Default 0 for schedules, 5 for startup tasks.
                          format: int32
                          maximum: 100.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        maxDelay:
                          description: Maximum delay between retries. Default 1m.
                          maxLength: 20
                          nullable: true
                          type: string
                          x-kubernetes-validations:
                          - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                            rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                          - message: must be at most 24h
                            rule: duration(self.replace('d', 'h')) >= duration('0s') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                      type: object
                    revision:
                      description: |-
                        The task runs again when this value changes. Only with `run: OncePerRevision`. Default: the build of the app's
                        image, the further images that bring its code, and the target of this task.
                      maxLength: 63
                      minLength: 1
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: must be letters, digits, '.', '_' and '-', such as v42
                        rule: self.matches('^[A-Za-z0-9._-]+$')
                    run:
                      description: |-
                        How often the task runs. `OncePerRevision`: in one pod, once for each build. `OncePerPod`: in each pod, whenever
                        the pod starts. Default `OncePerRevision`.
                      enum:
                      - OncePerRevision
                      - OncePerPod
                      type: string
                    scope:
                      description: 'Deprecated: write run, and OncePerRevision instead of Cluster, and OncePerPod instead of Instance.'
                      enum:
                      - Cluster
                      - Instance
                      type: string
                    target:
                      description: 'Target of the task: exactly one of `command`, `http` and `bean`.'
                      properties:
                        bean:
                          description: Bean of the app. The app needs the integration module.
                          nullable: true
                          properties:
                            data:
                              description: 'Data for the bean, any JSON. Default: none.'
                              x-kubernetes-preserve-unknown-fields: true
                            module:
                              description: CabloyJS module that has the bean, such as shop-report.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                            name:
                              description: Name of the bean with its scene, such as schedule.nightly or startup.migrate.
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - message: 'must be the name that the app uses: letters, digits, ''.'', ''_'' and ''-'', such as shop-report'
                                rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')
                          required:
                          - module
                          - name
                          type: object
                        command:
                          description: |-
                            Program and arguments, such as [npx, knex, "migrate:latest"]. It runs in the app's container, without a shell.
                            With gate `Ready`, the app starts only after it.
                            The image needs Node.js. An edit restarts the pods.
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 32
                          minItems: 1
                          nullable: true
                          type: array
                        http:
                          description: HTTP request to the app.
                          nullable: true
                          properties:
                            body:
                              description: 'JSON body. Default: none.'
                              x-kubernetes-preserve-unknown-fields: true
                            headers:
                              description: |-
                                Headers of the request, such as Authorization or Host. They replace those of `app.headers` with the same name.
                                Default: none.
                              items:
                                description: Header of requests to the app. Write exactly one of `value` and `valueFrom`.
                                properties:
                                  name:
                                    description: Name of the header, such as Authorization.
                                    maxLength: 128
                                    minLength: 1
                                    type: string
                                  value:
                                    description: Value of the header. Write either this or `valueFrom`.
                                    maxLength: 4096
                                    nullable: true
                                    type: string
                                  valueFrom:
                                    description: Secret with the value. Write either this or `value`.
                                    nullable: true
                                    properties:
                                      secretKeyRef:
                                        description: |-
                                          Key with the whole value, such as `Bearer 3f9a`. A new value needs no restart. Naming another Secret restarts
                                          the pods.
                                        properties:
                                          key:
                                            description: Key in the Secret.
                                            maxLength: 253
                                            type: string
                                            x-kubernetes-validations:
                                            - message: 'must be a key of the Secret: letters, digits, ''-'', ''_'' and ''.'''
                                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                                          name:
                                            description: Name of the Secret.
                                            maxLength: 253
                                            type: string
                                            x-kubernetes-validations:
                                            - message: 'must be the name of a Secret: lower-case letters, digits, ''-'' and ''.'''
                                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                                        required:
                                        - key
                                        - name
                                        type: object
                                    required:
                                    - secretKeyRef
                                    type: object
                                required:
                                - name
                                type: object
                                x-kubernetes-validations:
                                - message: exactly one of value and valueFrom must be written
                                  rule: has(self.value) != has(self.valueFrom)
                              maxItems: 8
                              type: array
                            idempotent:
                              description: |-
                                Set it to true if the route runs each `Idempotency-Key` once, and answers a request with `Only-If-Known`
                                without starting a run. Routes that use the client library do both. Then a restarted agent asks the app for the
                                result of a run, and does not wait for the deadline. Default `false`.
                              nullable: true
                              type: boolean
                            method:
                              description: 'HTTP method: `GET`, `POST`, `PUT`, `PATCH` or `DELETE`. Default `POST`.'
                              enum:
                              - GET
                              - POST
                              - PUT
                              - PATCH
                              - DELETE
                              type: string
                            path:
                              description: Path and query, such as /api/shop/report/nightly.
                              maxLength: 1024
                              type: string
                              x-kubernetes-validations:
                              - message: must be a path that begins with '/', such as /api/shop/report/nightly; host and port are those of the app beside the agent
                                rule: self.matches('^/[^\\s#]*$')
                            remembersRuns:
                              description: 'Deprecated: write idempotent.'
                              nullable: true
                              type: boolean
                          required:
                          - path
                          type: object
                          x-kubernetes-validations:
                          - message: 'remembersRuns is the former name of idempotent: remove remembersRuns'
                            rule: '!has(self.remembersRuns) || !has(self.idempotent)'
                      type: object
                      x-kubernetes-validations:
                      - message: 'exactly one of http, command and bean must be written: a queue or a broadcast does not report when the work is done'
                        rule: '(has(self.http) ? 1 : 0) + (has(self.bean) ? 1 : 0) + (has(self.command) ? 1 : 0) == 1'
                    timeout:
                      description: 'Deadline of an attempt. Default: 24h or what the startup probe allows, and 10m with `run: OncePerPod`.'
                      maxLength: 20
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: 'must be a duration: numbers with the units ms, s, m, h or d, such as 30s, 1h30m or 7d'
                        rule: self.matches('^([1-9][0-9]{0,3}d|[0-9]{1,9}(ms|s|m|h))([0-9]{1,9}(ms|s|m|h))*$')
                      - message: must be between 1s and 24h
                        rule: duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')) <= duration('24h') && (!self.contains('d') || int(self.find('[0-9]+')) * 82800 + duration(self.replace('d', 'h')).getSeconds() <= 86400)
                  required:
                  - name
                  - target
                  type: object
                  x-kubernetes-validations:
                  - message: 'after must not name the task itself: remove it'
                    rule: '!has(self.after) || !(self.name in self.after)'
                  - message: 'revision goes with run: OncePerRevision. Remove it, because OncePerPod runs at each start of a pod'
                    rule: '!has(self.revision) || !(has(self.run) || has(self.scope)) || (has(self.scope) ? (self.scope == ''Instance'' ? ''OncePerPod'' : self.scope == ''Cluster'' ? ''OncePerRevision'' : self.scope) : self.run) == ''OncePerRevision'''
                  - message: 'scope is the former name of run: remove scope'
                    rule: '!has(self.scope) || !has(self.run)'
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              workloads:
                description: Deployments, StatefulSets and DaemonSets that run the app. Each gets the Redis configuration and the agent.
                items:
                  description: Workload that runs the app.
                  properties:
                    container:
                      description: |-
                        Container that runs the app. Default: the one that has the configuration already, or that declares `app.port`, or
                        that the annotation `kubectl.kubernetes.io/default-container` names, or else the first.
                      maxLength: 63
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: 'must be the name of a container: lower-case letters, digits and ''-'''
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      - message: 'must be the app''s container: cabloy-agent is the agent''s own'
                        rule: self != 'cabloy-agent'
                    elect:
                      description: Whether an agent of this workload may become the leader, which runs schedules. Default `true`.
                      nullable: true
                      type: boolean
                    kind:
                      description: 'Kind of the workload: `Deployment`, `StatefulSet` or `DaemonSet`. Default `Deployment`.'
                      enum:
                      - Deployment
                      - StatefulSet
                      - DaemonSet
                      type: string
                    name:
                      description: Name of the workload, in the namespace of this resource.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                      - message: 'must be the name of a workload of this namespace: lower-case letters, digits, ''-'' and ''.'''
                        rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    nodeOptions:
                      description: |-
                        Flags for NODE_OPTIONS of the app, such as --max-old-space-size=512. Write them here, because the operator sets
                        NODE_OPTIONS. The flags of a ConfigMap in `envFrom` follow them. Default: none.
                      maxLength: 1024
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: must be one line of printable ASCII, such as --max-old-space-size=512
                        rule: self.matches('^[ -~]*$')
                  required:
                  - name
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-validations:
                - message: 'each workload must be listed once: remove the repeated one'
                  rule: 'self.all(a, self.exists_one(b, a.name == b.name && (has(a.kind) ? a.kind : ''Deployment'') == (has(b.kind) ? b.kind : ''Deployment'')))'
            required:
            - app
            - redis
            - workloads
            type: object
            x-kubernetes-validations:
            - message: 'schedules and startups are run by the agent: set agent.enabled to true, or remove them'
              rule: '!has(self.agent) || !has(self.agent.enabled) || self.agent.enabled || ((!has(self.schedules) || size(self.schedules) == 0) && (!has(self.startups) || size(self.startups) == 0))'
            - message: 'schedules and startups need a leader, and the leader is elected on role redlock: add redis.roles.redlock, or a connection named default'
              rule: ((!has(self.schedules) || size(self.schedules) == 0) && (!has(self.startups) || size(self.startups) == 0)) || has(self.redis.host) || has(self.redis.secretRef) || (has(self.redis.connections) && 'default' in self.redis.connections) || (has(self.redis.roles) && 'redlock' in self.redis.roles)
            - message: 'nativeSchedules: Guard is for the schedules of CabloyJS, and framework generic has none: remove it, or write Ignore'
              rule: '!has(self.nativeSchedules) || self.nativeSchedules != ''Guard'' || (has(self.app.generation) ? (self.app.generation == ''v4'' ? ''cabloy4'' : self.app.generation) : self.app.framework) != ''generic'''
            - message: 'nativeSchedules: Guard is the agents'' work: set agent.enabled to true, or write Ignore'
              rule: '!has(self.nativeSchedules) || self.nativeSchedules != ''Guard'' || !has(self.agent) || !has(self.agent.enabled) || self.agent.enabled'
            - message: 'nativeSchedules: Guard needs the roles cache, queue and redlock: add them to redis.roles, or a connection named default'
              rule: '!has(self.nativeSchedules) || self.nativeSchedules != ''Guard'' || (has(self.app.generation) ? (self.app.generation == ''v4'' ? ''cabloy4'' : self.app.generation) : self.app.framework) != ''cabloy4'' || has(self.redis.host) || has(self.redis.secretRef) || (has(self.redis.connections) && ''default'' in self.redis.connections) || (has(self.redis.roles) && [''cache'', ''queue'', ''redlock''].all(r, r in self.redis.roles))'
            - message: 'nativeScheduleHistory is the guard''s work: set nativeSchedules to Guard, or remove it'
              rule: '!has(self.nativeScheduleHistory) || !has(self.nativeSchedules) || self.nativeSchedules == ''Guard'''
            - message: 'the targets bean, queue and broadcast are those of CabloyJS, and framework generic has none: write target.http, target.command, or another framework'
              rule: '(has(self.app.generation) ? (self.app.generation == ''v4'' ? ''cabloy4'' : self.app.generation) : self.app.framework) != ''generic'' || !has(self.schedules) || self.schedules.all(s, has(s.target.http) || has(s.target.command))'
            - message: 'the target bean is one of CabloyJS, and framework generic has none: write target.http, target.command, or another framework'
              rule: '(has(self.app.generation) ? (self.app.generation == ''v4'' ? ''cabloy4'' : self.app.generation) : self.app.framework) != ''generic'' || !has(self.startups) || self.startups.all(s, !has(s.target.bean))'
            - message: 'warm-up is the name of the startup task that warms up an app of framework cabloy4: write another name, or set app.warmUp to false'
              rule: '!has(self.startups) || (has(self.app.generation) ? (self.app.generation == ''v4'' ? ''cabloy4'' : self.app.generation) : self.app.framework) != ''cabloy4'' || (has(self.app.warmUp) && !self.app.warmUp) || self.startups.all(s, s.name != ''warm-up'')'
            - message: 'schedules[].calendar must name one of calendars: correct the name, or add the calendar'
              rule: '!has(self.schedules) || self.schedules.all(s, !has(s.calendar) || (has(self.calendars) && self.calendars.exists(c, c.name == s.calendar)))'
            - message: 'startups[].after must name other tasks of startups: correct the name, or add the task'
              rule: '!has(self.startups) || self.startups.all(s, !has(s.after) || s.after.all(a, self.startups.exists(t, t.name == a)))'
            - fieldPath: .redis.roles
              message: 'write either connection or host: a role with a host inherits nothing from a connection'
              rule: has(self.app.generation) || !has(self.redis.roles) || self.redis.roles.all(r, !has(self.redis.roles[r].host) || !has(self.redis.roles[r].connection))
          status:
            default:
              observedGeneration: -1
            description: Observed state of the `CabloyCluster`.
            nullable: true
            properties:
              acceptedRequests:
                description: Requests in annotations that were valid once. They are ignored if an edit makes them invalid.
                items:
                  type: string
                type: array
              agentToken:
                description: Value of the header `Cabloy-Token`, without which port 7070 of the agents leaves out the app's errors.
                nullable: true
                type: string
              changes:
                description: Last deploys and edits of Redis, the oldest first.
                items:
                  description: Deploy of a workload, or edit of Redis.
                  properties:
                    revision:
                      description: Hash in the labels of its new pods.
                      nullable: true
                      type: string
                    time:
                      description: Time at which it began, in RFC 3339.
                      type: string
                    to:
                      description: Images of the new pods, or the edited roles with their new servers.
                      type: string
                    workload:
                      description: Workload that was deployed. Absent for an edit of Redis.
                      nullable: true
                      type: string
                  required:
                  - time
                  - to
                  type: object
                type: array
              conditions:
                description: Conditions. `Ready` summarizes the others.
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              leader:
                description: Current leader, which runs schedules.
                nullable: true
                properties:
                  pod:
                    description: Pod of the leader.
                    type: string
                  since:
                    description: Start of its term, in RFC 3339.
                    nullable: true
                    type: string
                  token:
                    description: Fencing token of the leader.
                    format: int64
                    type: integer
                required:
                - pod
                - token
                type: object
              moves:
                description: Moves of data to the new servers of other roles. Absent unless one is under way.
                items:
                  description: Move of a role's data to another server.
                  properties:
                    data:
                      description: 'Data that moves: jobs, keys or messages.'
                      type: string
                    from:
                      description: Old server, as `host:port/db`. Keep it until the move has finished.
                      type: string
                    left:
                      description: Number of jobs or keys that are still on the old server.
                      format: int64
                      nullable: true
                      type: integer
                    message:
                      description: Current step of the move, or the reason why it waits.
                      type: string
                    moved:
                      description: Number of moved jobs, keys or messages.
                      format: int64
                      nullable: true
                      type: integer
                    role:
                      description: Name of the role.
                      type: string
                    secondsLeft:
                      description: Estimate of the time until all jobs have moved.
                      format: int64
                      nullable: true
                      type: integer
                    to:
                      description: New server, as `host:port/db`.
                      type: string
                  required:
                  - data
                  - from
                  - message
                  - role
                  - to
                  type: object
                type: array
              nativeSchedules:
                description: State of the guard of native schedules.
                nullable: true
                properties:
                  lastPutBack:
                    description: Schedule that was restored last.
                    nullable: true
                    properties:
                      at:
                        description: Time at which it was restored.
                        type: string
                      key:
                        description: Key of the repeatable job.
                        type: string
                      next:
                        description: Its next tick.
                        type: string
                      queue:
                        description: BullMQ queue of the schedule.
                        type: string
                    required:
                    - at
                    - key
                    - next
                    - queue
                    type: object
                  putBack:
                    description: Number of times that the app added a schedule again that Redis had lost. It starts at 0 if Redis loses all data.
                    format: int64
                    type: integer
                  queues:
                    description: Number of queues with native schedules, one per tenant.
                    format: int64
                    type: integer
                  rolling:
                    description: Whether pods of an older revision run, or did so until a moment ago.
                    type: boolean
                  schedules:
                    description: Number of native schedules.
                    format: int64
                    type: integer
                required:
                - putBack
                - queues
                - rolling
                - schedules
                type: object
              observedGeneration:
                description: Generation of the resource that this status describes.
                format: int64
                nullable: true
                type: integer
              problems:
                description: Open problems and hints, the cause first. It has at most five of each reason.
                items:
                  description: Problem or hint of an app.
                  properties:
                    causedBy:
                      description: Reason of the problem that causes this one.
                      nullable: true
                      type: string
                    command:
                      description: Command of `kubectl` that shows more about the pod. The message has it too.
                      nullable: true
                      type: string
                    markup:
                      description: Parts of the message, for `cabloy`.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    message:
                      description: What has happened, and what helps. Each command ends its line.
                      type: string
                    path:
                      description: Location of the problem, such as a file or the address of a server. The message has it too.
                      nullable: true
                      type: string
                    pod:
                      description: Pod whose status in Kubernetes the message quotes.
                      nullable: true
                      type: string
                    reason:
                      description: Kind of the problem, such as `AppUnhealthy`.
                      type: string
                    stoppedSchedules:
                      description: Number of schedules that cannot run because of this problem.
                      format: int64
                      nullable: true
                      type: integer
                    task:
                      description: Schedule or startup task that has the problem.
                      nullable: true
                      type: string
                  required:
                  - reason
                  type: object
                type: array
              redisEdit:
                description: |-
                  Step of an edit of Redis. `Test`: agents try the new connections. `Switch`: the step Rollout. `Move`: data moves.
                  `Verify`: an agent searches the old server.
                enum:
                - Test
                - Switch
                - Move
                - Verify
                nullable: true
                type: string
              redlockMove:
                description: Move of the election to other lock servers. Absent unless one is under way.
                nullable: true
                properties:
                  from:
                    default: []
                    description: Former masters, as `host:port/db`.
                    items:
                      type: string
                    type: array
                  markup:
                    description: Parts of the message, for `cabloy`.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  message:
                    description: What has happened, and what helps. Each command ends its line.
                    type: string
                  to:
                    description: New masters, as `host:port/db`.
                    items:
                      type: string
                    type: array
                required:
                - to
                type: object
              removedRuns:
                description: Runs that finished in the last hour, after their schedule was renamed or removed.
                items:
                  description: State of a schedule.
                  properties:
                    failed:
                      description: Number of runs that failed.
                      format: int64
                      nullable: true
                      type: integer
                    lastResult:
                      description: |-
                        Result of a run. `Done`: it succeeded. `Failed`: all attempts failed. `Unknown`: there is no result, for
                        example because its deadline passed.
                      enum:
                      - Done
                      - Failed
                      - Unknown
                      nullable: true
                      type: string
                    lastTick:
                      description: Last tick that ran, in RFC 3339.
                      nullable: true
                      type: string
                    message:
                      description: Error of that run.
                      nullable: true
                      type: string
                    missed:
                      description: Number of ticks that did not run.
                      format: int64
                      nullable: true
                      type: integer
                    name:
                      description: Name of the schedule.
                      type: string
                    nextTick:
                      description: Next tick, in RFC 3339.
                      nullable: true
                      type: string
                    paused:
                      description: Whether the schedule is paused after a failure (`pauseOnFailure`).
                      nullable: true
                      type: boolean
                    problem:
                      description: Reason why the schedule needs attention. Absent if it needs none.
                      nullable: true
                      properties:
                        markup:
                          description: Parts of the message, for `cabloy`.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        message:
                          description: What has happened, and what helps. Each command ends its line.
                          type: string
                        reason:
                          description: Kind of the problem, such as `TicksMissed`.
                          type: string
                        tick:
                          description: Tick that was missed or has failed, in RFC 3339.
                          nullable: true
                          type: string
                      required:
                      - reason
                      type: object
                    state:
                      description: |-
                        `Ok`, `NotRunYet`, `Running`, `Failed`, `Unknown`, `Missed`, `Overdue`, `Suspended`, `Paused`, `Disabled`,
                        `Cancelled`, `Ended` or `NoPod`.
                      nullable: true
                      type: string
                  required:
                  - name
                  type: object
                type: array
              requests:
                description: State of the manual runs, backfills and reruns in annotations.
                items:
                  description: State of a request for runs.
                  properties:
                    message:
                      description: Reason why it was abandoned, or has finished without a run.
                      nullable: true
                      type: string
                    request:
                      description: Annotation, name and id, such as `cabloy.io/trigger=nightly/again`.
                      type: string
                    state:
                      description: |-
                        `Open`: agents have it. `Finished`: its runs have ended, with any result. `Abandoned`: it may not have run, and
                        never will.
                      enum:
                      - Open
                      - Finished
                      - Abandoned
                      type: string
                  required:
                  - request
                  - state
                  type: object
                type: array
              roles:
                description: Redis servers of each role.
                items:
                  description: Redis servers of a role.
                  properties:
                    configMap:
                      description: ConfigMap with host, port and database.
                      type: string
                    endpoints:
                      description: Servers, as host:port/db.
                      items:
                        type: string
                      type: array
                    name:
                      description: Name of the role.
                      type: string
                  required:
                  - configMap
                  - endpoints
                  - name
                  type: object
                type: array
              scheduleSummary:
                description: Number of schedules in each state, such as "10/12 ok, 1 missed, 1 suspended".
                nullable: true
                type: string
              schedules:
                description: State of the schedules.
                items:
                  description: State of a schedule.
                  properties:
                    failed:
                      description: Number of runs that failed.
                      format: int64
                      nullable: true
                      type: integer
                    lastResult:
                      description: |-
                        Result of a run. `Done`: it succeeded. `Failed`: all attempts failed. `Unknown`: there is no result, for
                        example because its deadline passed.
                      enum:
                      - Done
                      - Failed
                      - Unknown
                      nullable: true
                      type: string
                    lastTick:
                      description: Last tick that ran, in RFC 3339.
                      nullable: true
                      type: string
                    message:
                      description: Error of that run.
                      nullable: true
                      type: string
                    missed:
                      description: Number of ticks that did not run.
                      format: int64
                      nullable: true
                      type: integer
                    name:
                      description: Name of the schedule.
                      type: string
                    nextTick:
                      description: Next tick, in RFC 3339.
                      nullable: true
                      type: string
                    paused:
                      description: Whether the schedule is paused after a failure (`pauseOnFailure`).
                      nullable: true
                      type: boolean
                    problem:
                      description: Reason why the schedule needs attention. Absent if it needs none.
                      nullable: true
                      properties:
                        markup:
                          description: Parts of the message, for `cabloy`.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        message:
                          description: What has happened, and what helps. Each command ends its line.
                          type: string
                        reason:
                          description: Kind of the problem, such as `TicksMissed`.
                          type: string
                        tick:
                          description: Tick that was missed or has failed, in RFC 3339.
                          nullable: true
                          type: string
                      required:
                      - reason
                      type: object
                    state:
                      description: |-
                        `Ok`, `NotRunYet`, `Running`, `Failed`, `Unknown`, `Missed`, `Overdue`, `Suspended`, `Paused`, `Disabled`,
                        `Cancelled`, `Ended` or `NoPod`.
                      nullable: true
                      type: string
                  required:
                  - name
                  type: object
                type: array
              startups:
                description: State of the startup tasks.
                items:
                  description: A startup task. Of several revisions and pods, this is the one that needs attention most.
                  properties:
                    attempt:
                      description: Number of the attempt.
                      format: int32
                      nullable: true
                      type: integer
                    markup:
                      description: Parts of the message, for `cabloy`.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    message:
                      description: What has happened, and what helps. Each command ends its line.
                      type: string
                    name:
                      description: Name of the task.
                      type: string
                    revision:
                      description: Revision that the state describes.
                      nullable: true
                      type: string
                    state:
                      description: |-
                        `Pending`: the task waits for a leader, for another task, or for its next attempt. `Running`: an attempt runs.
                        `Done`: it succeeded. `Failed`: all attempts failed.
                      enum:
                      - Running
                      - Done
                      - Failed
                      - Pending
                      type: string
                    until:
                      description: Deadline of the attempt for which the task waits, or time of its next one, in RFC 3339.
                      nullable: true
                      type: string
                  required:
                  - name
                  - state
                  type: object
                type: array
              switchovers:
                description: Switchovers with which roles have come to their present Redis servers.
                items:
                  description: Finished change of roles to another Redis server.
                  properties:
                    copied:
                      description: Number of copied keys.
                      format: int64
                      type: integer
                    from:
                      description: Old server, as `host:port/db`.
                      type: string
                    pauseMilliseconds:
                      description: Time for which the app's commands waited. Absent if the app has switched without the data of the old server.
                      format: int64
                      nullable: true
                      type: integer
                    roles:
                      description: Roles that have switched together.
                      items:
                        type: string
                      type: array
                    time:
                      description: Time of the switchover, in RFC 3339.
                      type: string
                    to:
                      description: New server, as `host:port/db`.
                      type: string
                  required:
                  - copied
                  - from
                  - roles
                  - time
                  - to
                  type: object
                type: array
              workloads:
                description: State of the workloads.
                items:
                  description: State of a workload.
                  properties:
                    agentVersion:
                      description: Version of the agents.
                      nullable: true
                      type: string
                    boot:
                      description: |-
                        ConfigMap with the configuration that new pods read at startup. If the workload has lost
                        its injected fields, that of the pods which still have them.
                      nullable: true
                      type: string
                    kind:
                      description: Kind of the workload.
                      type: string
                    message:
                      description: Explains the state.
                      nullable: true
                      type: string
                    name:
                      description: Name of the workload.
                      type: string
                    observedGeneration:
                      description: Generation of the workload that the status describes. Absent for a moment after a deploy or an edit.
                      format: int64
                      nullable: true
                      type: integer
                    readyWithoutAgent:
                      description: Number of ready pods that have no agent, as during the first rollout. Absent if none.
                      format: int32
                      nullable: true
                      type: integer
                    replicas:
                      description: Desired number of pods.
                      format: int32
                      nullable: true
                      type: integer
                    state:
                      description: Applied, or the reason why the workload has no injected fields.
                      type: string
                    updated:
                      description: Number of pods of the newest revision that are ready.
                      format: int32
                      nullable: true
                      type: integer
                  required:
                  - kind
                  - name
                  - state
                  type: object
                type: array
            type: object
        required:
        - spec
        title: CabloyCluster
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name must be at most 40 characters: the names of ConfigMaps are made from it'
          rule: self.metadata.name.size() <= 40
        - message: 'spec.app.name is immutable, because all Redis keys of the app start with it: delete the CabloyCluster, and apply it again with the right name'
          rule: '(has(self.spec.app.name) ? self.spec.app.name : self.metadata.name) == (has(oldSelf.spec.app.name) ? oldSelf.spec.app.name : oldSelf.metadata.name)'
    served: true
    storage: true
    subresources:
      status: {}
