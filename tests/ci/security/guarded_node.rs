//! A node with logins and ACLs on the listeners for clients and for controllers. `admin` is a super user,
//! and `eve` has no rights.

use std::fs;

use harness::nodes::Nodes;
use harness::raw::Raw;

pub struct GuardedNode {
    pub nodes: Nodes,
}

impl GuardedNode {
    pub fn start(more: &str) -> GuardedNode {
        let mut this = GuardedNode { nodes: Nodes::new() };
        this.start_node(1, more);
        this.nodes.until_listening(1);
        this
    }

    /// Writes a node's file, and returns the options that name it.
    pub fn configure(&self, node: usize, more: &str) -> String {
        let (at, controller_at) = (self.nodes.at(node), self.nodes.controller_at(node));
        let jaas = r#"plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin" user_admin="admin" "user_eve"="eve";"#;
        let text = format!(
            "node.id={node}
            listeners=CLIENTS://{at},CONTROLLER://{controller_at}
            listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
            controller.listener.names=CONTROLLER
            inter.broker.listener.name=CLIENTS
            sasl.enabled.mechanisms=PLAIN
            sasl.mechanism.inter.broker.protocol=PLAIN
            sasl.mechanism.controller.protocol=PLAIN
            listener.name.clients.{jaas}
            listener.name.controller.{jaas}
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:admin
            offsets.topic.num.partitions=1
            offsets.topic.replication.factor=1
            transaction.state.log.num.partitions=1
            transaction.state.log.replication.factor=1
            group.initial.rebalance.delay.ms=0
            {more}\n"
        );
        let file = self.nodes.path(&format!("{node}.properties"));
        fs::write(&file, text).unwrap();
        format!("--config {}", file.display())
    }

    pub fn start_node(&mut self, node: usize, more: &str) {
        let options = self.configure(node, more);
        self.nodes.start(node, &options);
    }

    pub fn client(&self, user: &str) -> Raw {
        Raw::log_in(self.nodes.at(1), user)
    }

    /// Runs a command of klog's as this user.
    pub fn klog(&self, user: &str, arguments: &str) -> harness::process::Finished {
        self.nodes.klog_alone(&format!(
            "{arguments} -b {} -Xsecurity.protocol=SASL_PLAINTEXT -Xsasl.mechanism=PLAIN -Xsasl.username={user} -Xsasl.password={user}",
            self.nodes.at(1)
        ))
    }
}
